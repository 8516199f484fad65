package main

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"
)

var sitesTable = regexp.MustCompile(`<!-- sites: ([\w -]+) -->\n\n(?:\|.*\n)*`)

// fillSites writes the table of the records of tools/sites.py anew.
func fillSites(root fs.FS, text []byte) (_ []byte, failed error) {
	return sitesTable.ReplaceAllFunc(text, func(old []byte) []byte {
		names := sitesTable.FindStringSubmatch(string(old))[1]
		out := fmt.Appendf(nil, "<!-- sites: %s -->\n\n| at ε = 3 | cnn | probe | distance |\n|---|---|---|---|\n", names)
		for name := range strings.FieldsSeq(names) {
			var r record
			if err := readJSON(root, "docs/results/sites/"+name+".json", &r); r.Judged == 0 {
				failed = errors.Join(failed, err, fmt.Errorf("record %s lacks its figures", name))
			}
			out = fmt.Appendf(out, "| %s | %s |\n", r.Title, r.Synthetic.cells())
		}
		return out
	}), failed
}
