package main

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"
)

var sitesTable = regexp.MustCompile(`<!-- sites: ([\w -]+) -->\n\n(?:\|.*\n)*`)

// fillSites writes the table of the records of tools/sites.py anew.
func fillSites(root fs.FS, text []byte) (_ []byte, failed error) {
	return sitesTable.ReplaceAllFunc(text, func(old []byte) []byte {
		names := sitesTable.FindStringSubmatch(string(old))[1]
		out := fmt.Appendf(nil, "<!-- sites: %s -->\n\n| at ε = 3 | cnn | probe | distance |\n|---|---|---|---|\n", names)
		for name := range strings.FieldsSeq(names) {
			var r struct {
				Title string
				Runs  []figures
			}
			err := readJSON(root, "docs/results/sites/"+name+".json", &r)
			if len(r.Runs) == 0 {
				failed = errors.Join(failed, err, fmt.Errorf("record %s lacks its figures", name))
				continue
			}
			cells := []string{meanAndRange(r.Runs, cnn), meanAndRange(r.Runs, probe), meanAndRange(r.Runs, distance)}
			out = fmt.Appendf(out, "| %s | %s |\n", r.Title, strings.Join(cells, " | "))
		}
		return out
	}), failed
}

func meanAndRange(runs []figures, figure func(figures) float64) string {
	var all []float64
	mean := 0.0
	for _, f := range runs {
		all, mean = append(all, figure(f)), mean+figure(f)/float64(len(runs))
	}
	if len(runs) == 1 {
		return fmt.Sprintf("%.1f", mean)
	}
	return fmt.Sprintf("%.1f (%.0f to %.0f)", mean, slices.Min(all), slices.Max(all))
}
