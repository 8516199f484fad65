package annotation

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/dataset/internal/table"
)

// parseTable reads a row for each box. One without coordinates says that its image has none.
func parseTable(file io.Reader, name string, columns Columns) (collection, error) {
	c := newCollection()
	t, err := table.Read(file, table.Format{Name: name, Version: table.Version})
	if err != nil {
		return c, fmt.Errorf("cannot be read: %w", err)
	}
	var at []int
	for i, column := range slices.Concat([]string{columns.Image, columns.Kind}, columns.Box) {
		if at = append(at, t.Column(column)); at[i] < 0 && column != "" || i != 1 && column == "" {
			return c, fmt.Errorf("has no column %q: correct data.annotations.columns (--box-columns)", column)
		}
	}
	for row, err := range t.Rows {
		if err != nil {
			return c, fmt.Errorf("cannot be read: %w", err)
		}
		r, _ := c.record(row.Cells[at[0]])
		r.relative = columns.Relative
		var cells []string
		for _, column := range at[2:] {
			cells = append(cells, row.Cells[column])
		}
		if len(cells) == 1 {
			cells = strings.FieldsFunc(cells[0], func(r rune) bool { return strings.ContainsRune("[](),; ", r) })
		}
		if r.err != nil || !slices.ContainsFunc(cells, func(cell string) bool { return !noNumber.MatchString(cell) }) {
			continue
		}
		s, ok := shape{}, len(cells) == 4
		for i := 0; ok && i < 4; i++ {
			s.box[i], ok = number(cells[i])
		}
		if s.box = boxOf(columns.Form, s.box); columns.Kind != "" {
			s.value = strings.Clone(tidy(row.Cells[at[1]]))
		}
		if r.err = r.add(s); !ok {
			r.err = fmt.Errorf("has no four numbers for a box in line %d: correct them", row.Line)
		}
	}
	return c, nil
}

var noNumber = regexp.MustCompile(`(?i)^\s*(nan|n/?a|none|null)?\s*$`)

// boxColumns are the usual names of coordinates, folded. Beside corners, width and height are the image's.
var boxColumns = []struct {
	form  string
	names [4]string
}{
	{Corners, [4]string{"xmin|minx|x1|xtl|left", "ymin|miny|y1|ytl|top", "xmax|maxx|x2|xbr|right", "ymax|maxy|y2|ybr|bottom"}},
	{Corners, [4]string{"x0", "y0", "x1", "y1"}},
	{Centre, [4]string{"xc|cx|xcent(er|re)|cent(er|re)x", "yc|cy|ycent(er|re)|cent(er|re)y", "w|width", "h|height"}},
	{Size, [4]string{"x|xmin|x1|x0|left", "y|ymin|y1|y0|top", "w|width", "h|height"}},
}

// GuessColumns goes by their names. Without Box, a table has no boxes.
func GuessColumns(names []string) (c Columns) {
	find := func(patterns ...string) string {
		for _, pattern := range patterns {
			expr := regexp.MustCompile("^(" + pattern + ")$")
			if i := slices.IndexFunc(names, func(name string) bool { return expr.MatchString(table.Fold(name)) }); i >= 0 {
				return names[i]
			}
		}
		return ""
	}
	c.Image = find("(image|img)?(file|path|filename|filepath)|image|img|imagename", "(image|img)(id|index)", "id|patientid|name|frame")
	c.Kind = find("(class|label|category)name|kind", "class|label|category|findinglabel|type", "(class|label|category)id")
	for _, b := range boxColumns {
		var box []string
		for _, name := range b.names {
			box = append(box, find("(b?box|roi)("+name+")", name))
		}
		if !slices.Contains(box, "") {
			c.Box, c.Form = box, b.form
			return c
		}
	}
	if one := find("(b|bounding)?box"); one != "" {
		c.Box, c.Form = []string{one}, Size
	}
	return c
}
