package layout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/cells"
	"github.com/dploda/dploda/internal/data/table"
)

// onlyClass is the class of images that nothing divides into classes.
const onlyClass = "images"

// attributeColumn is a declared column in one table.
type attributeColumn struct {
	cells.Parser
	place int // -1: a table of test images lacks it
}

type attributeColumns []attributeColumn

// findAttributes also returns the names of the columns that the table lacks.
func findAttributes(t *table.Table, declared attributes.Columns, version int) (all attributeColumns, missing []string) {
	for _, c := range declared {
		place := t.Column(c.Name)
		if all = append(all, attributeColumn{cells.NewParser(c, version), place}); place < 0 {
			missing = append(missing, c.Name)
		}
	}
	return all, missing
}

// parse reads a row's attributes, or says what is wrong with them.
func (all attributeColumns) parse(texts []string) (row attributes.Row, wrong string) {
	for _, c := range all {
		if c.place < 0 {
			row = append(row, c.Fill(attributes.Unknown)...)
			continue
		}
		part := c.Parse(texts[c.place])
		if part == nil {
			return nil, fmt.Sprintf("has a value in the column %q that data.attributes does not cover: correct it, or declare other: unknown there (dploda init --other unknown)", c.Name)
		}
		row = append(row, part...)
	}
	return row, ""
}

// uniteItems gives all rows that name an image alike the items of each, as a table with a row for each box or finding needs.
func uniteItems(names []string, verdicts []verdict, schema attributes.Schema) {
	if !slices.ContainsFunc(schema, func(a attributes.Attribute) bool { return a.List != nil }) {
		return
	}
	rows := map[string][]attributes.Row{}
	for i, v := range verdicts {
		if v.attributes != nil {
			rows[names[i]] = append(rows[names[i]], v.attributes)
		}
	}
	for _, same := range rows {
		for j, a := range schema {
			if a.List == nil || len(same) == 1 {
				continue
			}
			level := int16(attributes.Unknown)
			for _, row := range same {
				level = max(level, row[j])
			}
			for _, row := range same {
				row[j] = level
			}
		}
	}
}

// merge joins what two tables know of one image, and reports whether they agree.
func merge(a, b attributes.Row) (_ attributes.Row, agree bool) {
	if a == nil {
		return b, true
	}
	both := slices.Clone(a)
	for j, level := range b {
		if level != a[j] && min(level, a[j]) != attributes.Unknown {
			return a, false
		}
		both[j] = max(level, a[j])
	}
	return both, true
}

// ImagesOfRows maps the rows of the table of labels to the usable images that they label.
func (l *Listing) ImagesOfRows() map[int][]int {
	usable := make(map[string]int, len(l.Images))
	for i, f := range l.Images {
		if f.Unusable == "" {
			usable[f.Path] = i
		}
	}
	t, images := l.tables[0], map[int][]int{}
	for _, p := range t.taken {
		if i, ok := usable[t.images[p.image]]; ok {
			images[p.row] = append(images[p.row], i)
		}
	}
	return images
}

// valuesOf is a row as a manifest has it. Unknown is empty.
func valuesOf(schema attributes.Schema, row attributes.Row) []string {
	values := make([]string, len(schema))
	for j, level := range row {
		if level != attributes.Unknown {
			values[j] = schema[j].Values[level]
		}
	}
	return values
}

// rowOf undoes valuesOf.
func rowOf(schema attributes.Schema, values []string) (row attributes.Row, ok bool) {
	if len(values) != len(schema) {
		return nil, false
	}
	for j, value := range values {
		if row = append(row, int16(slices.Index(schema[j].Values, value))); row[j] == attributes.Unknown && value != "" {
			return nil, false
		}
	}
	return row, true
}

// describe says in words how a column is read.
func describe(c attributes.Column) string {
	all := func(names []string) string { return strings.Join(Quoted(names), ", ") }
	text := "one of " + all(c.Levels())
	switch c.Kind {
	case attributes.Binary:
		if text = fmt.Sprintf("binary, %q or %q", c.Values[0], c.Values[1]); c.Values[0] == "0" {
			text += "; -1 means " + cmp.Or(c.Uncertain, attributes.UnknownWord)
		}
	case attributes.Items:
		if text = fmt.Sprintf("any of %s, separated by %q", all(c.Values), c.Separator); c.None != "" {
			text += fmt.Sprintf(", or %q", c.None)
		}
	case attributes.Binned:
		if c.Symbol != "" {
			text += ", in " + c.Symbol
		}
		if c.Decimal != "" {
			text += fmt.Sprintf("; 1%s250 is 1.25, and 1%s250 is 1250", c.Decimal, strings.Trim(".,", c.Decimal))
		}
	}
	empty := strings.Join(append([]string{"an empty cell"}, Quoted(c.Missing)...), " or ")
	return fmt.Sprintf("the label %q is %s; %s means %s", c.Name, text, empty, cmp.Or(c.Empty, attributes.UnknownWord))
}
