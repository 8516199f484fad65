package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
)

var figure = regexp.MustCompile(`\[[0-9.]+ %\]\((([^():#]+\.json)(?:#([^()]+))?)\)`)

// fill returns a page with the figures of its reports and records.
func fill(root fs.FS, page string) ([]byte, error) {
	text, err := fs.ReadFile(root, page)
	if err == nil && !figure.Match(text) && !table.Match(text) && !pairsTable.Match(text) && !sitesTable.Match(text) {
		return nil, fmt.Errorf("%s links to no report", page)
	}
	for _, fillKind := range []func(fs.FS, []byte) ([]byte, error){fillTables, fillPairs, fillSites} {
		if err == nil {
			text, err = fillKind(root, text)
		}
	}
	text = figure.ReplaceAllFunc(text, func(link []byte) []byte {
		parts := figure.FindStringSubmatch(string(link))
		target, report, pointer := parts[1], parts[2], parts[3]
		accuracy, problem := number(root, path.Join(path.Dir(page), report), cmp.Or(pointer, accuracyPointer))
		err = errors.Join(err, problem)
		return fmt.Appendf(nil, "[%.1f %%](%s)", 100*accuracy, target)
	})
	return text, err
}
