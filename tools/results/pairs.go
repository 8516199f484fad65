package main

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"
)

var pairsTable = regexp.MustCompile(`<!-- pairs: ([\w -]+) -->\n\n(?:\|.*\n)*`)

// fillPairs writes the table of the records of tools/pairs.py anew.
func fillPairs(root fs.FS, text []byte) (_ []byte, failed error) {
	return pairsTable.ReplaceAllFunc(text, func(old []byte) []byte {
		names := string(pairsTable.FindSubmatch(old)[1])
		out := fmt.Appendf(nil, "<!-- pairs: %s -->\n\n| set | units | figure | synthetic | real | ratio |\n|---|---|---|---|---|---|\n", names)
		for name := range strings.FieldsSeq(names) {
			var r struct {
				Title, Figure   string
				Units           int
				Synthetic, Real map[string]any
			}
			err := readJSON(root, "docs/results/pairs/"+name+".json", &r)
			synthetic, _ := r.Synthetic[r.Figure].(float64)
			real, ok := r.Real[r.Figure].(float64)
			if !ok {
				failed = errors.Join(failed, err, fmt.Errorf("record %s lacks its figures", name))
			}
			out = fmt.Appendf(out, "| %s | %d | `%s` | %.2f | %.2f | %.2f |\n", r.Title, r.Units, r.Figure, synthetic, real, synthetic/real)
		}
		return out
	}), failed
}
