package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"
)

const recordsFolder = "docs/results/suite/"

// A record is a row of tools/suite.py.
type record struct {
	Title           string
	Units, Judged   int
	Synthetic, Real figures
	Reverse         float64
	Without         map[string]figures
	Seconds         float64 `json:"processor_seconds"`
	AtEpsilon1      *record `json:"-"` // the record NAME-epsilon1, if there is one
	Method          struct{ Image [3]int }
	Private         float64 `json:"private_classifier"`
	Worth           struct {
		RealImages int `json:"real_images"`
		Added      float64
	}
}

// beside formats a figure of the synthetic images, and in brackets that of the real ones.
func (r record) beside(format string, figure func(figures) float64) string {
	return fmt.Sprintf(format+" ("+format+")", figure(r.Synthetic), figure(r.Real))
}

func (r record) side() int { return max(r.Method.Image[1], r.Method.Image[2]) }

func cnn(f figures) float64      { return f.CNN }
func probe(f figures) float64    { return f.Probe }
func distance(f figures) float64 { return f.Distance }

type figures struct{ CNN, Probe, Distance float64 }

func (f figures) cells() string { return fmt.Sprintf("%.1f | %.1f | %.0f", f.CNN, f.Probe, f.Distance) }

// A form is a table's columns, and the rows that a record has in it.
type form struct {
	columns string
	rows    func(record) []string
}

var forms = map[string]form{
	"short": {"set | private images | pixels | ε = 10 | ε = 1 | real", func(r record) []string {
		strict := ""
		if r.AtEpsilon1 != nil {
			strict = fmt.Sprintf("%.0f", r.AtEpsilon1.Synthetic.CNN)
		}
		return []string{fmt.Sprintf("%s | %d | %d | %.0f | %s | %.0f", r.Title, r.Units, r.side(), r.Synthetic.CNN, strict, r.Real.CNN)}
	}},
	"worth": {"set | private images | direct classifier | synthetic images | real images | worth | adds", func(r record) []string {
		return []string{fmt.Sprintf("%s | %d | %.0f | %.0f | %.0f | %d | %+.1f", r.Title, r.Units, r.Private, r.Synthetic.Probe, r.Real.Probe, r.Worth.RealImages, r.Worth.Added)}
	}},
	"full": {"set | units | pixels | images | cnn | probe | distance | reverse | minutes", func(r record) []string {
		return []string{fmt.Sprintf("%s | %d | %d | %d | %s | %s | %s | %.1f | %.0f", r.Title, r.Units, r.side(), r.Judged,
			r.beside("%.1f", cnn), r.beside("%.1f", probe), r.beside("%.0f", distance), r.Reverse, r.Seconds/60)}
	}},
	"parts": {"set | drawn with | cnn | probe | distance", func(r record) []string {
		rows := []string{r.Title + " | all parts | " + r.Synthetic.cells()}
		for _, part := range []string{"adapters", "network", "guide", "mixture"} {
			if f, ok := r.Without[part]; ok {
				rows = append(rows, " | no "+part+" | "+f.cells())
			}
		}
		return rows
	}},
}

var table = regexp.MustCompile(`<!-- suite (\w+): ([\w -]+) -->\n\n(?:\|.*\n)*`)

// fillTables writes each table of a page anew.
func fillTables(root fs.FS, text []byte) ([]byte, error) {
	var failed error
	text = table.ReplaceAllFunc(text, func(old []byte) []byte {
		parts := table.FindStringSubmatch(string(old))
		f, ok := forms[parts[1]]
		if !ok {
			failed = errors.Join(failed, fmt.Errorf("there is no form of table %q", parts[1]))
			return old
		}
		comment, _, _ := bytes.Cut(old, []byte("\n"))
		out := fmt.Appendf(nil, "%s\n\n| %s |\n|%s\n", comment, f.columns, strings.Repeat("---|", strings.Count(f.columns, "|")+1))
		for _, name := range strings.Fields(parts[2]) {
			r, err := readRecord(root, name)
			failed = errors.Join(failed, err)
			for _, row := range f.rows(r) {
				out = fmt.Appendf(out, "| %s |\n", row)
			}
		}
		return out
	})
	return text, failed
}

func readRecord(root fs.FS, name string) (r record, _ error) {
	if err := readJSON(root, recordsFolder+name+".json", &r); err != nil {
		return r, err
	}
	strict, err := readRecord(root, name+"-epsilon1")
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	r.AtEpsilon1 = &strict
	return r, err
}
