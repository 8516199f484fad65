package dataset

import (
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/survey"
	"github.com/dploda/dploda/internal/format/terminal"
)

// AttributesOf returns the function that gives each image's labels beside its class; nil if there are none.
func AttributesOf(d Dataset) func(image int) attributes.Row {
	if view, ok := d.(interface {
		AttributeRows() func(int) attributes.Row
	}); ok {
		return view.AttributeRows()
	}
	o, ok := d.(*Opened)
	if !ok || o.Attributes == nil {
		return nil
	}
	return func(image int) attributes.Row { return o.Attributes[image] }
}

// labelsOf is an image's class and attributes, for a hash. Their number comes first, unless there are none.
func labelsOf(d Dataset, image int) []uint64 {
	labels := []uint64{uint64(d.Label(image))}
	if rows := AttributesOf(d); rows != nil {
		labels[0] |= uint64(len(rows(image))) << 32
		for _, level := range rows(image) {
			labels = append(labels, uint64(level))
		}
	}
	return labels
}

// Lines say in words how the folder and its labels are read.
func (f *Found) Lines() []string {
	lines := f.Layout.Lines()
	if f.Annotations != nil {
		lines = append(lines, f.Annotations.Line())
		if f.Slices.Count > 0 {
			lines = append(lines, "the slices that show each volume's own regions")
		}
	}
	return lines
}

// HasClasses is false where all labels are Attributes, and the one class is no label.
func (f *Found) HasClasses() bool { return f.Attributes == nil || f.Table.Label != "" }

// Labelling continues a number of images, as "in 2 classes" or "with 14 labels".
func (f *Found) Labelling() string {
	n := len(f.Attributes.Schema())
	if n == 0 {
		return "in " + terminal.Count(len(f.Classes), "class")
	}
	if f.HasClasses() {
		n++
	}
	return "with " + terminal.Count(n, "label")
}

// countAttributes adds an image to AttributeCounts.
func (f *Found) countAttributes(row attributes.Row) {
	if f.AttributeCounts == nil {
		for _, a := range f.Attributes.Schema() {
			f.AttributeCounts = append(f.AttributeCounts, make([]int, len(a.Values)))
		}
	}
	for j, level := range row {
		if level != attributes.Unknown {
			f.AttributeCounts[j][level]++
		}
	}
}

// RareLabels are questions on all that the survey has put into Attributes because of a few units, which
// are those of ByUnit. unit is the word for one.
func (f *Found) RareLabels(units [][]Traits, few int, unit string) (questions problem.Notes) {
	unitOf := map[string]int{}
	for u, images := range units {
		for _, t := range images {
			unitOf[t.Name] = u
		}
	}
	var firsts []survey.Guess
	rare := map[[2]string][]string{}
	for _, g := range f.Evidence.Guesses {
		seen := map[int]bool{}
		if slices.ContainsFunc(g.Images, func(i int) bool {
			if u, ok := unitOf[f.Evidence.Files[i]]; ok {
				seen[u] = true
			}
			return len(seen) > few+g.Ignored
		}) {
			continue
		}
		key := [2]string{g.Column, g.Remedy.Error()}
		if rare[key] == nil {
			firsts = append(firsts, g)
		}
		rare[key] = append(rare[key], fmt.Sprintf("%s (%s)", g.What, terminal.Count(len(seen), unit)))
	}
	for _, g := range firsts {
		questions = append(questions, fmt.Errorf("the config would publish that the column %q has %s, which is rare and may tell of one person: %w",
			g.Column, layout.Joined(rare[[2]string{g.Column, g.Remedy.Error()}]), g.Remedy))
	}
	return questions
}
