package annotation

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/cells"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/table"
)

// readTable reads a row for each box, or for all of an image. One without coordinates says that its image has none.
func (r *Reader) readTable(c *collection, file string) error {
	if _, err := fs.Stat(r.dir.FS, file); err != nil {
		return fmt.Errorf("cannot be opened: %w", err)
	}
	columns := r.spec.Columns
	t, err := OpenTable(r.dir, file)
	if err == nil && t.PassesOver(columns.Image) {
		err = errors.New(table.RowsBesideArray)
	}
	if err != nil {
		return fmt.Errorf("cannot be read: %w", err)
	}
	at := map[string]int{}
	for i, name := range slices.Concat([]string{columns.Kind, columns.Rotation, columns.Image}, columns.Box, columns.Size) {
		if at[name] = t.Column(name); at[name] < 0 && name != "" || i > 1 && name == "" {
			return problem.BoxColumns.Errorf("has no column %q: correct data.annotations.columns (--box-columns of 'dploda init')", name)
		}
	}
	for row, err := range t.Rows {
		if err != nil {
			return fmt.Errorf("cannot be read: %w", err)
		}
		if own, _ := c.record(row.Cells[at[columns.Image]]); own.err == nil {
			own.err = own.addRow(columns, row.Line, func(name string) string {
				if name == "" {
					return ""
				}
				return row.Cells[at[name]]
			})
		}
	}
	for row := range t.Hidden {
		own, _ := c.record(row.Cells[at[columns.Image]])
		own.conflict = fmt.Errorf("has a row for it in line %d that %s", row.Line, table.HiddenRow)
	}
	return nil
}

func (m *Marks) addRow(c Columns, line int, cell func(column string) string) error {
	var numbers []string
	for _, name := range c.Box {
		numbers = append(numbers, cell(name))
	}
	if len(numbers) == 1 {
		numbers = strings.FieldsFunc(numbers[0], func(r rune) bool { return strings.ContainsRune("[](),; \n", r) })
	}
	if !slices.ContainsFunc(numbers, func(text string) bool { return !noNumber.MatchString(text) }) {
		return nil
	}
	kinds := []string{cell(c.Kind)}
	if items, ok := cells.Literal(kinds[0]); ok && len(c.Box) == 1 {
		kinds = items
	} else {
		kinds = slices.Repeat(kinds, len(numbers)/4)
	}
	const wrong = "has no four numbers for each box in line %d: correct them"
	if len(numbers) != 4*len(kinds) {
		return fmt.Errorf(wrong, line)
	}
	for i, kind := range kinds {
		s, ok := shape{value: strings.Clone(tidy(kind)), degrees: scalar(cell(c.Rotation)).number()}, true
		for j := 0; ok && j < 4; j++ {
			s.box[j], ok = number(numbers[4*i+j])
		}
		if !ok {
			return fmt.Errorf(wrong, line)
		}
		s.box = boxOf(c.Form, s.box)
		if err := m.add(s); err != nil {
			return err
		}
		if c.Size == nil {
			continue
		}
		// Columns of these names may also repeat the size of the box.
		if w, h := scalar(cell(c.Size[0])).number(), scalar(cell(c.Size[1])).number(); abs(s.box[2]-s.box[0]-w) > 1 || abs(s.box[3]-s.box[1]-h) > 1 {
			if err := m.state(h, w); err != nil {
				return err
			}
		}
	}
	return nil
}

// The columns in which Hugging Face's datasets have the boxes of an image.
const (
	ObjectBoxes      = "objects.bbox"
	objectCategories = "objects.category"
)

// OpenTable reads a table of boxes, in which JSON objects in a column objects count as two columns.
func OpenTable(dir datadir.Dir, file string) (*table.Table, error) {
	t, err := layout.OpenTable(dir, table.Format{Name: file, Version: table.Version})
	if err != nil || t.Column("objects") < 0 {
		return t, err
	}
	wide, at, boxed := *t, t.Column("objects"), false
	for row, err := range t.Rows {
		if boxed = err == nil && strings.Contains(row.Cells[at], `"bbox"`); boxed {
			break
		}
	}
	if !boxed {
		return t, nil
	}
	wide.Columns = append(slices.Clip(t.Columns), ObjectBoxes, objectCategories)
	wide.Rows = func(yield func(table.Row, error) bool) {
		for row, err := range t.Rows {
			if err == nil {
				var o struct{ BBox, Category, Categories, Label scalar }
				if text := row.Cells[at]; text != "" && json.Unmarshal([]byte(text), &o) != nil {
					o.BBox = scalar(text) // which is no box
				}
				row.Cells = append(slices.Clip(row.Cells), string(o.BBox), string(cmp.Or(o.Category, o.Categories, o.Label)))
			}
			if !yield(row, err) {
				return
			}
		}
	}
	return &wide, nil
}

var noNumber = regexp.MustCompile(`(?i)^\s*(nan|n/?a|none|null)?\s*$`)

// boxColumns are the usual names of coordinates, folded.
var boxColumns = []struct {
	form  string
	names [4]string
}{
	{Corners, [4]string{"xmin|minx|x1|xtl|left", "ymin|miny|y1|ytl|top", "xmax|maxx|x2|xbr|right", "ymax|maxy|y2|ybr|bottom"}},
	{Corners, [4]string{"x0", "y0", "x1", "y1"}},
	{Centre, [4]string{"xc|cx|xcent(er|re)|cent(er|re)x", "yc|cy|ycent(er|re)|cent(er|re)y", "w width", "h height"}},
	{Size, [4]string{"x|xmin|x1|x0|left", "y|ymin|y1|y0|top", "w width", "h height"}},
}

// GuessColumns goes by their names. Without Box, a table has no boxes.
func GuessColumns(names []string) (c Columns) {
	find := func(patterns string) string { // the likeliest first, between spaces
		for pattern := range strings.FieldsSeq(patterns) {
			expr := regexp.MustCompile("^(" + pattern + ")$")
			if i := slices.IndexFunc(names, func(name string) bool { return expr.MatchString(table.Fold(name)) && !slices.Contains(c.Box, name) }); i >= 0 {
				return names[i]
			}
		}
		return ""
	}
	c.Image = find("(image|img)?(file|path|filename|filepath)|image|img|imagename (image|img)(id|index) id|patientid|name|frame")
	c.Kind = find("objectscategory (class|label|category)name|kind class|label|category|findinglabel|type (class|label|category)id")
	for _, b := range boxColumns {
		var box []string
		for _, name := range b.names {
			box = append(box, find("(b?box|roi)("+strings.ReplaceAll(name, " ", "|")+") "+name))
		}
		if !slices.Contains(box, "") && c.Box == nil {
			c.Box, c.Form = box, b.form
		}
	}
	for _, one := range [][2]string{{Corners, "(b?box(es)?)?xyxyn?"}, {Centre, "(b?box(es)?)?cxcywhn?"}, {Size, "(objects)?(b|bounding)?box(es)?(xywh)?"}} {
		if name := find(one[1]); name != "" && c.Box == nil {
			c.Box, c.Form = []string{name}, one[0]
		}
	}
	if c.Box == nil || find("x3") != "" && find("y3") != "" { // those are four corners
		return Columns{Image: c.Image, Kind: c.Kind}
	}
	if slices.Contains(c.Box, ObjectBoxes) && c.Kind != objectCategories { // another column labels the whole image
		c.Kind = ""
	}
	const ofImage = "(image|img|im|frame|original|orig)"
	if size := []string{find(ofImage + "w(idth)? width"), find(ofImage + "h(eight)? height")}; !slices.Contains(size, "") {
		c.Size = size
	}
	c.Rotation = find("(b?box)?(rotation|angle|theta)(deg|degrees|rad|radians)?")
	return c
}
