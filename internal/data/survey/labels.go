package survey

import (
	"cmp"
	"errors"
	"path"
	"reflect"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/cells"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/table"
	"github.com/dploda/dploda/internal/format/terminal"
)

// Labels holds what the owner has said about a table's labels, by init's flags.
type Labels struct {
	// Columns are the labels' names, with * as a wildcard. The first is the class, if it gives every image one value.
	Columns []string
	// Declared holds the owner's declarations of single columns. An entry without a name applies to all.
	Declared attributes.Columns
	// Skipped are the columns that a * in Columns must not match. They may have wildcards too.
	Skipped []string
}

// of returns what the owner has declared of a column. With the name "" it returns what holds for all.
func (l Labels) of(name string) (c attributes.Column) {
	if i := slices.IndexFunc(l.Declared, func(d attributes.Column) bool { return strings.EqualFold(d.Name, name) }); i >= 0 {
		c = l.Declared[i]
	}
	c.Name = name
	return c
}

// newColumn begins a column with what the owner has said of it.
func (l Labels) newColumn(name string) *labelColumn {
	c := &labelColumn{Column: l.of(name), images: map[string][]int{}}
	c.named = slices.ContainsFunc(l.Columns, func(given string) bool { return strings.EqualFold(given, name) })
	if c.starred, c.single = !c.named && l.Columns != nil, c.Separator == noSeparator; c.single {
		c.Separator = ""
	}
	c.declared = !reflect.DeepEqual(c.Column, attributes.Column{Name: name})
	return c
}

// A Guess is a fact about a label that the config will publish, and that was found in the cells of some images.
type Guess struct {
	Column, What string
	Remedy       error
	Images       []int // indices into Evidence.Files
	Ignored      int   // with this many images or fewer, the guess would not have been made
}

// Evidence is what the guesses about labels rest on.
type Evidence struct {
	Files   []string
	Guesses []Guess
}

// strayCells is the most empty cells that a single label may have and still be the class. Their images are unusable.
const strayCells = 4

// proposeLabels decides which label is the class, and declares the others as attributes.
func (s tableSurvey) proposeLabels(p *Proposal) error {
	spec, given := &p.Layout.Table, p.given.Labels
	if spec.Label == "" {
		return nil
	}
	rows, err := p.Layout.OpenLabels(s.Dir)
	if err != nil {
		return err
	}
	names, err := p.labelNames(rows)
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(names, func(name string) bool { return rows.Column(name) < 0 }); i >= 0 && given.Columns != nil && len(s.tables) > 1+len(p.Layout.Join) {
		return problem.NoSuchColumn.Errorf("%s has no column %q, or two; its columns are %s. Where the labels lie in several tables, name each with a --table of its own", spec.File, names[i], strings.Join(rows.Columns, ", "))
	} else if i >= 0 && len(names) == 1 {
		return nil // listing the images reports the missing column
	}
	columns, files, err := s.readColumns(p.Layout, given, rows, names)
	if err != nil {
		return err
	}
	spec.Label = ""
	var problems []error
	for i, c := range columns {
		if err := p.takeLabel(c, rows, i == 0, len(names) == 1); err != nil {
			problems = append(problems, err)
		} else if spec.Label != c.Name {
			p.Layout.Attributes = append(p.Layout.Attributes, c.Column)
			p.Evidence = Evidence{files, append(p.Evidence.Guesses, c.guesses...)}
			p.Remarks = append(p.Remarks, c.remarks()...)
		}
	}
	if problems != nil {
		return errors.Join(problems...)
	}
	p.checkDeclaredOfAll()
	return p.Layout.Attributes.Check(spec.Label)
}

// takeLabel makes a column the class, or declares it as an attribute.
func (p *Proposal) takeLabel(c *labelColumn, rows *table.Table, first, only bool) error {
	if first && p.given.Classes {
		if p.Layout.Table.Label = c.Name; c.declared {
			return problem.ClassDeclared.Errorf("--class makes %q the column of the classes, which takes no other declaration: leave one of them out", c.Name)
		}
		return nil
	}
	c.grouped = p.given.UnitFolder > 0 || p.given.UnitFile+p.given.UnitColumn != ""
	if err := c.guessKind(p.given.Labels.of("")); err != nil {
		return err
	}
	if err := cmp.Or(c.guessRows(hasBoxes(rows.Columns)), c.checkPublic()); err != nil {
		return err
	}
	measured := !only && c.Kind == attributes.Category && measureName.MatchString(plain(c.Name)) && countNumbers(c.known()) > mostLevels
	if first && !measured && c.isClass(c.named || c.starred, only) {
		p.Layout.Table.Label = c.Name
		return nil
	}
	if n := len(c.with(c.unknown)); first && !measured && !c.declared && c.Kind == attributes.Category && n > 0 {
		p.Remarks = append(p.Remarks, problem.Aside.Errorf("%q is unknown for %s, and so is not the class. Images show a class more clearly than another label: to make it the class and leave these out, name each value with --class NAME", c.Name, terminal.Count(n, "image")))
	}
	return c.guessValues(rows.Separator)
}

// checkDeclaredOfAll tells the owner of each declaration for all labels that has affected none of them.
func (p *Proposal) checkDeclaredOfAll() {
	every := p.given.Labels.of("")
	for _, key := range []struct {
		flag string
		of   func(attributes.Column) string
	}{
		{"empty", func(c attributes.Column) string { return c.Empty }},
		{"uncertain", func(c attributes.Column) string { return c.Uncertain }},
		{"other", func(c attributes.Column) string { return c.Other }},
		{"missing", func(c attributes.Column) string { return strings.Join(c.Missing, ",") }},
		{"decimal", func(c attributes.Column) string { return c.Decimal }},
	} {
		value := key.of(every)
		if value != "" && !slices.ContainsFunc(p.Layout.Attributes, func(c attributes.Column) bool { return key.of(c) == value }) {
			p.Remarks = append(p.Remarks, problem.NoEffect(key.flag).Errorf("--%s %s has no effect, since it fits none of the labels; --%[1]s %[3]s declares it of one", key.flag, terminal.Quote(value), terminal.Quote("COLUMN="+value)))
		}
	}
}

// notALabel reports whether a wildcard must skip a column, because it holds images, splits, people, join keys or boxes.
func (p *Proposal) notALabel(rows *table.Table, name string) bool {
	y := p.Layout
	others := []string{y.Table.Image, y.Split.TestColumn, p.given.UnitColumn}
	for _, j := range y.Join {
		others = append(others, slices.DeleteFunc(slices.Clone(j.Keys().Left), func(key string) bool { return !keyName.MatchString(plain(key)) })...)
	}
	return name == "" || isUnitColumn(name) || strings.HasPrefix(name, "Unnamed: ") ||
		slices.ContainsFunc(others, func(other string) bool {
			return other == name || rows.Column(name) >= 0 && rows.Column(other) == rows.Column(name)
		}) ||
		hasBoxes(rows.Columns) && coordinateColumn.MatchString(plain(name))
}

// labelNames expands the owner's patterns.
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
			return !matchesColumn(pattern, name) || p.notALabel(rows, name)
		})
		if len(matches) == 0 || rows.Column(pattern) >= 0 {
			matches = []string{pattern}
		}
		for _, name := range matches {
			if name != pattern && slices.ContainsFunc(p.given.Labels.Skipped, func(skip string) bool { return matchesColumn(skip, name) }) {
				continue
			}
			if i := slices.IndexFunc(names, func(other string) bool { return other != name && strings.EqualFold(other, name) }); i >= 0 && name != pattern && !among(names, name) {
				return nil, problem.AlikeNames.Errorf("the columns %q and %q differ only in capitals: spell them alike, or give them different names", names[i], name)
			}
			if !among(names, name) {
				names = append(names, name)
			}
			if len(names) > attributes.MaxLabels {
				return nil, ErrManyLabels
			}
		}
	}
	for _, skip := range p.given.Labels.Skipped {
		if !hasColumn(rows, skip) || rows.Column(skip) >= 0 && among(names, skip) {
			return nil, problem.NoEffect("skip_label").Errorf("--skip-label %s takes no column out of a pattern of --label; the columns are %s", terminal.Quote(skip), strings.Join(rows.Columns, ", "))
		}
	}
	if names == nil {
		return nil, problem.NoEffect("skip_label").New("--skip-label leaves no label")
	}
	for _, c := range p.given.Labels.Declared {
		if c.Name != "" && rows.Column(c.Name) < 0 {
			return nil, problem.NoLabel.Errorf("something is declared of %q, but %s has no column of that name; its columns are %s", c.Name, y.Table.File, strings.Join(rows.Columns, ", "))
		}
		if c.Name != "" && !among(names, c.Name) {
			return nil, problem.NoLabel.Errorf("something is declared of a column that is no label: add --label %s", terminal.Quote(c.Name))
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
var ErrManyLabels = problem.ManyLabels.Errorf("at most %d columns can be labels: name fewer with --label", attributes.MaxLabels)

// readColumns gathers the cells of the training images. It also returns those images' paths.
func (s tableSurvey) readColumns(y layout.Layout, given Labels, rows *table.Table, names []string) (columns []*labelColumn, files []string, _ error) {
	var places []int
	y.Table.Label = ""
	for _, name := range names {
		y.Attributes = append(y.Attributes, attributes.Column{Name: name, Other: attributes.UnknownWord})
		places, columns = append(places, rows.Column(name)), append(columns, given.newColumn(name))
	}
	l, _, err := s.bestListing(y, nil)
	if err != nil {
		return nil, nil, err
	}
	n, images, clean := 0, l.ImagesOfRows(), map[string]string{}
	counts := make([]int, len(l.Images))
	for _, labelled := range images {
		for _, image := range labelled {
			counts[image]++
		}
	}
	earlier := map[[2]int]string{} // the earlier cell, by column and image, for images with several rows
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
			for _, image := range labelled {
				if counts[image] == 1 || cells.Empty(cell) {
					continue
				}
				if before, ok := earlier[[2]int{i, image}]; !ok {
					earlier[[2]int{i, image}] = cell
				} else if before != cell {
					c.differing = append(c.differing, image)
				}
			}
		}
	}
	for _, c := range columns {
		c.differing = slices.Compact(slices.Sorted(slices.Values(c.differing)))
	}
	return columns, layout.Paths(l.Images), nil
}
