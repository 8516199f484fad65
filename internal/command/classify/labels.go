package classify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/cells"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/table"
	"github.com/dploda/dploda/internal/phase/linearmodel"
)

// labelTables give the images of a folder their labels, in the place of a subfolder for each class.
var labelTables = []string{"labels.csv", "labels.tsv", "labels.xlsx"}

// eachLabelled calls visit with the hash and the input of each labelled study in a folder, and returns their labels in
// the same order. It passes over those whose hashes are among learnt.
func (j *job) eachLabelled(ctx context.Context, folder string, learnt []string, visit func(hash string, input []float32)) ([]attributes.Row, error) {
	if dataset.IsArrayFile(folder) {
		return nil, fmt.Errorf("%s is an array: give a folder with a subfolder for each class, or with a %s; Python takes arrays with their labels", folder, labelTables[0])
	}
	set, err := j.read(folder)
	if err != nil {
		return nil, err
	}
	j.result.AnswersFor = set.answersFor
	l := labeller{job: j, set: set}
	if err := l.label(); err != nil {
		return nil, fmt.Errorf("%s: %w", folder, err)
	}
	skipped := map[string]bool{}
	for _, hash := range learnt {
		skipped[hash] = true
	}
	var truth []attributes.Row
	var unlabelled, known []string
	hashes := make([]string, len(set.studies)) // of those that are used
	for i, s := range set.studies {
		switch hash := set.hash(s); {
		case s.blank:
		case slices.Max(l.rows[i]) == attributes.Unknown:
			unlabelled = append(unlabelled, s.name)
		case skipped[hash]:
			known = append(known, s.name)
		default:
			truth = append(truth, l.rows[i])
			hashes[i] = hash
		}
	}
	j.remarkOn(unlabelled, set.answersFor, "passed over for want of a label: %s, such as %s")
	j.remarkOn(known, set.answersFor, "not tested, since the classifier was adapted to them: %s, such as %s")
	if !varies(truth) && known != nil {
		return nil, fmt.Errorf("the classifier was adapted to images in %s, such as %s, so they would flatter it: test it on others", folder, known[0])
	}
	if !varies(truth) {
		return nil, fmt.Errorf("%s needs labelled images of at least two classes, or of two values of a label", folder)
	}
	used := func(i int) bool { return hashes[i] != "" }
	return truth, j.eachInput(ctx, set, used, func(i int, input []float32) { visit(hashes[i], input) })
}

// varies reports whether some label has two known values.
func varies(rows []attributes.Row) bool {
	seen := map[int]int16{}
	for _, row := range rows {
		for label, value := range row {
			if value == attributes.Unknown {
				continue
			}
			if earlier, ok := seen[label]; ok && earlier != value {
				return true
			}
			seen[label] = value
		}
	}
	return false
}

// A labeller finds the labels of studies, with the readers of a run's tables and cells.
type labeller struct {
	*job
	set  *imageSet
	rows []attributes.Row // of each study
}

func (l *labeller) label() error {
	for range l.set.studies {
		l.rows = append(l.rows, slices.Repeat(attributes.Row{attributes.Unknown}, len(l.Labels)))
	}
	dir, err := layout.Open(layout.Layout{FollowLinks: true}, l.set.place)
	if err != nil {
		return err
	}
	defer dir.Close()
	for _, name := range labelTables {
		if _, err := fs.Stat(dir.FS, name); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err := l.byTable(dir, name); err != nil {
			return fmt.Errorf("%s: %s", name, reworded(err.Error()))
		}
		return nil
	}
	return l.byFolders()
}

func (l *labeller) byFolders() error {
	class := l.columnOf(0)
	for i, s := range l.set.studies {
		for _, file := range s.files {
			folder, _, within := strings.Cut(file, "/")
			if !within {
				return fmt.Errorf("%s has no label: put each image into a subfolder with its class's name, or add a %s", file, labelTables[0])
			}
			if err := l.take(i, class, folder); err != nil {
				return err
			}
		}
	}
	return nil
}

// A column has the values of one label or, as a list of items, of several labels that follow each other.
type column struct {
	cells.Parser
	first int // label
	place int // in the table
}

// columnOf returns the column that holds one label alone. It is read as the run's was, so a binned label takes numbers.
func (l *labeller) columnOf(label int) column {
	own := l.Labels[label]
	declared := attributes.Column{Name: own.Name, Kind: attributes.Category, Values: own.Values}
	if slices.Equal(own.Values, attributes.Spellings[0][:]) {
		declared.Kind = attributes.Binary
	}
	for _, c := range l.Reading.Attributes {
		if c.Name == own.Name && c.Kind != attributes.Items && slices.Equal(c.Levels(), own.Values) {
			declared = c
		}
	}
	return column{Parser: cells.NewParser(declared, table.Version), first: label}
}

// columnsIn returns those of a table that hold labels, beside the one that names the images.
func (l *labeller) columnsIn(t *table.Table, names int) []column {
	var known []column
	for label := range l.Labels {
		known = append(known, l.columnOf(label))
	}
	for _, c := range l.Reading.Attributes {
		first := slices.IndexFunc(l.Labels, func(label linearmodel.Label) bool { return c.Kind == attributes.Items && label.Name == c.Values[0] })
		if first >= 0 && first+len(c.Values) <= len(l.Labels) {
			known = append(known, column{Parser: cells.NewParser(c, table.Version), first: first})
		}
	}
	var found []column
	for _, c := range known {
		c.place = t.Column(table.Clean(c.Name))
		if c.place >= 0 && c.place != names {
			found = append(found, c)
		}
	}
	return found
}

// take gives a study the values in a cell.
func (l *labeller) take(study int, c column, cell string) error {
	name := l.set.studies[study].name
	values := c.Parse(undefused(cell))
	if values == nil {
		return fmt.Errorf("%s has the label %q, and the classifier knows only %q for %q", name, cell, c.Levels(), c.Name)
	}
	for i, value := range values {
		known := &l.rows[study][c.first+i]
		if *known != attributes.Unknown && value != attributes.Unknown && *known != value && c.Kind != attributes.Items {
			label := l.Labels[c.first+i]
			return fmt.Errorf("%s has both the labels %q and %q, and can have one: correct that", name, label.Values[*known], label.Values[value])
		}
		*known = max(*known, value) // several rows unite their items
	}
	return nil
}

func (l *labeller) byTable(dir datadir.Dir, file string) error {
	t, err := layout.OpenTable(dir, table.Format{Name: file, Version: table.Version})
	if err != nil {
		return err
	}
	for i, name := range t.Columns {
		t.Columns[i] = table.Clean(undefused(name))
	}
	var rows [][]string
	for row, err := range t.Rows {
		if err != nil {
			return err
		}
		rows = append(rows, slices.Clone(row.Cells))
	}
	keys := newKeys(l.set)
	names := l.namesColumn(t, keys)
	columns := l.columnsIn(t, names)
	if err := l.checkColumns(t, names, columns); err != nil {
		return err
	}
	texts := make([]string, len(rows))
	for i, row := range rows {
		texts[i] = undefused(row[names])
	}
	studies, strays, err := keys.match(texts)
	if err != nil {
		return err
	}
	if len(strays) == len(rows) && len(rows) > 0 {
		return fmt.Errorf("it names %q, which is no image in the folder, and so do all its rows; it must name them as in %q", strays[0], l.set.studies[0].name)
	}
	l.remarkOn(strays, "row", "passed over as naming no image in the folder: %s of "+file+", such as %q")
	for i, row := range rows {
		for _, study := range studies[i] {
			for _, c := range columns {
				if err := l.take(study, c, row[c.place]); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// namesColumn finds the column that names the studies. That is the first, unless it is a label or another names them better.
func (l *labeller) namesColumn(t *table.Table, keys *keys) int {
	if t.Columns[0] == l.set.answersFor {
		return 0
	}
	found, _ := layout.ImageColumn(t, keys.matcher, t.Column(l.Labels[0].Name)) // a wrong rival would show in rows that name no image
	return max(found, 0)
}

// checkColumns refuses a table without labels, and names the columns that are not read, since one may be misspelt.
func (l *labeller) checkColumns(t *table.Table, names int, columns []column) error {
	var unread []string
	for place, name := range t.Columns {
		isLabel := slices.ContainsFunc(columns, func(c column) bool { return c.place == place })
		isPrinted := strings.HasSuffix(name, probabilitySuffix) || slices.Contains(studyColumns, name)
		if place != names && name != "" && !isLabel && !isPrinted {
			unread = append(unread, name)
		}
	}
	if len(columns) > 0 {
		l.remarkOn(unread, "column", "passed over as no label of the classifier: %s, such as %q")
		return nil
	}
	var labels []string
	for _, label := range l.Labels {
		labels = append(labels, label.Name)
	}
	return fmt.Errorf("it has the column %q, but none of the classifier's labels: beside the images' names it needs one of %q", cmp.Or(unread...), labels)
}

// undefused removes the apostrophe that Result.Text puts before a formula.
func undefused(cell string) string {
	if text, cut := strings.CutPrefix(cell, "'"); cut && images.Defused([]string{text})[0] == cell {
		return text
	}
	return cell
}
