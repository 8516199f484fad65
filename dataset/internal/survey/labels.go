package survey

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/dploda/dploda/dataset/internal/cells"
	"github.com/dploda/dploda/dataset/internal/layout"
	"github.com/dploda/dploda/dataset/internal/table"
	"github.com/dploda/dploda/internal/attributes"
	"github.com/dploda/dploda/internal/display/terminal"
)

// Labels is dataset.Labels, which documents it.
type Labels struct {
	Columns  []string
	Declared attributes.Columns
}

// of is what the owner has declared of a column.
func (l Labels) of(name string) (c attributes.Column, declared bool) {
	for _, d := range l.Declared {
		if strings.EqualFold(d.Name, name) {
			c, declared = d, true
		}
	}
	c.Name = name
	return c, declared
}

// A Guess is something that a config will publish of a label, because some images have it.
type Guess struct {
	Column, What string
	Remedy       string
	Images       []int // within Evidence.Files
	Ignored      int   // so many would not have led to it
}

// Evidence is what the guesses about labels rest on.
type Evidence struct {
	Files   []string
	Guesses []Guess
}

// strayCells is how many empty cells leave a single label the class, and their images unusable.
const strayCells = 4

// proposeLabels decides which label is the class, and declares the others as attributes.
func (s tableSurvey) proposeLabels(p *Proposal) error {
	spec, given := &p.Layout.Table, p.given.Labels
	if spec.Label == "" {
		return nil
	}
	rows, err := layout.OpenTable(s.Dir, spec.Format(spec.File))
	if err != nil {
		return err
	}
	names, err := p.labelNames(rows)
	if err != nil || len(names) == 1 && rows.Column(names[0]) < 0 { // the listing reports that
		return err
	}
	columns, files, err := s.readColumns(p.Layout, rows, names)
	if err != nil {
		return err
	}
	spec.Label = ""
	for i, c := range columns {
		c.Column, c.declared = given.of(names[i])
		all, _ := given.of("")
		if c.guessKind(all); i == 0 && (p.given.Classes || c.isClass(len(given.Columns) > 0, len(names) == 1)) {
			if spec.Label = c.Name; c.declared {
				return fmt.Errorf("--class makes %q the column of the classes, which takes no other declaration: leave one of them out", c.Name)
			}
			continue
		}
		if err := c.guessValues(); err != nil {
			return err
		}
		p.Layout.Attributes = append(p.Layout.Attributes, c.Column)
		p.Evidence = Evidence{files, append(p.Evidence.Guesses, c.guesses...)}
		p.Remarks = append(p.Remarks, c.remarks()...)
	}
	return p.Layout.Attributes.Check(spec.Label)
}

// labelNames expands the owner's patterns, which leave out the columns of images, splits and people.
func (p *Proposal) labelNames(rows *table.Table) (names []string, _ error) {
	y, patterns := p.Layout, p.given.Labels.Columns
	if patterns == nil {
		patterns = []string{y.Table.Label}
	}
	among := func(all []string, name string) bool {
		return slices.ContainsFunc(all, func(other string) bool {
			return other == name || rows.Column(name) >= 0 && rows.Column(other) == rows.Column(name)
		})
	}
	for _, pattern := range patterns {
		matches := slices.DeleteFunc(slices.Clone(rows.Columns), func(name string) bool {
			return !matchesColumn(pattern, name) || isUnitColumn(name) || among([]string{"", y.Table.Image, y.Split.TestColumn, p.given.UnitColumn}, name)
		})
		if len(matches) == 0 || rows.Column(pattern) >= 0 {
			matches = []string{pattern}
		}
		for _, name := range matches {
			if !among(names, name) {
				names = append(names, name)
			}
			if len(names) > attributes.MaxLabels {
				return nil, ErrManyLabels
			}
		}
	}
	for _, c := range p.given.Labels.Declared {
		if c.Name != "" && !among(names, c.Name) {
			return nil, fmt.Errorf("something is declared of a column that is no label: add --label %s", terminal.Quote(c.Name))
		}
	}
	return names, nil
}

func hasColumn(t *table.Table, pattern string) bool {
	return pattern != "" && slices.ContainsFunc(t.Columns, func(name string) bool { return matchesColumn(pattern, name) })
}

func matchesColumn(pattern, name string) bool {
	fits, _ := path.Match(pattern, strings.ReplaceAll(name, "/", " "))
	return fits || strings.EqualFold(pattern, name)
}

// ErrManyLabels refuses more columns than a run can carry.
var ErrManyLabels = fmt.Errorf("at most %d columns can be labels: name fewer with --label", attributes.MaxLabels)

// readColumns gathers the cells of the training images, and returns these too.
func (s tableSurvey) readColumns(y layout.Layout, rows *table.Table, names []string) (columns []*labelColumn, files []string, _ error) {
	var places []int
	y.Table.Label = ""
	for _, name := range names {
		y.Attributes = append(y.Attributes, attributes.Column{Name: name, Other: attributes.UnknownWord})
		places, columns = append(places, rows.Column(name)), append(columns, &labelColumn{images: map[string][]int{}})
	}
	l, _, err := s.bestListing(y, nil)
	if err != nil {
		return nil, nil, err
	}
	n, images, clean := 0, l.ImagesOfRows(), map[string]string{}
	for row, err := range rows.Rows {
		if err != nil {
			return nil, nil, err
		}
		labelled := images[n]
		if n++; labelled == nil {
			continue
		}
		for i, c := range columns {
			raw := row.Cells[places[i]]
			cell, ok := clean[raw]
			if !ok {
				cell = cells.Clean(raw)
				clean[raw] = cell
			}
			c.images[cell] = append(c.images[cell], labelled...)
		}
	}
	return columns, layout.Paths(l.Images), nil
}
