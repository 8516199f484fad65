package table

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Keys say which rows of two tables belong together.
type Keys struct {
	Left, Right []string // the columns, in pairs; none: the right rows follow the left ones
	ByName      bool     // the cells are paths, of which the file's name counts, without its ending
}

// Of is the key of a row. Leading zeros do not count, since spreadsheets drop them. It is "" if a cell is empty.
func (k Keys) Of(row Row, columns []int) (key, spelling string) {
	for _, i := range columns {
		cell := ClassName(row.Cells[i])
		if cell == "" || Missing(cell) {
			return "", ""
		}
		if spelling += cell + "\x00"; k.ByName {
			cell = strings.ToLower(fileEnding.ReplaceAllString(path.Base(strings.ReplaceAll(cell, `\`, "/")), ""))
		}
		key += WithoutZeros(cell) + "\x00"
	}
	return key, spelling
}

var (
	fileEnding   = regexp.MustCompile(`(\.(nii|img))?\.[A-Za-z][A-Za-z0-9]{1,4}$`)
	leadingZeros = regexp.MustCompile(`^0+(\d+)$`)
	// Counter is the name of a column that numbers the rows.
	Counter = regexp.MustCompile(`(?i)^(|unnamed.*|\.\.\.\d|x|#|(level_0|index|idx|row|row_?(id|num|number)|n|no|nr|num|number)\.?)$`)
)

// WithoutZeros drops a number's leading zeros, as spreadsheets do.
func WithoutZeros(text string) string {
	if !strings.HasPrefix(text, "0") {
		return text
	}
	return leadingZeros.ReplaceAllString(text, "$1")
}

// Places finds columns by their names. It is nil if one is missing.
func (t *Table) Places(names []string) (places []int) {
	for _, name := range names {
		if places = append(places, t.Column(name)); slices.Contains(places, -1) {
			return nil
		}
	}
	return places
}

// Join is a left join, with a row for each match. Columns of one name become one, and must agree
// where both have a value. name is what errors call the right table.
func (t *Table) Join(right *Table, k Keys, name string) (*Table, error) {
	from, to := t.Places(k.Left), right.Places(k.Right)
	if len(from) != len(k.Left) || len(to) != len(k.Right) {
		return nil, &Error{0, fmt.Sprintf("it cannot be joined with %s, since one of them lacks a column of data.join, or has it twice", name)}
	}
	joined := *t
	joined.Columns = slices.Clone(t.Columns)
	places := make([]int, len(right.Columns)) // in the joined table; -1: none
	for i, column := range right.Columns {
		switch places[i] = t.Column(column); {
		case slices.Contains(to, i), Counter.MatchString(column) && places[i] >= 0 && to != nil, column == "":
			places[i] = -1
		case places[i] < 0:
			places[i], joined.Columns = len(joined.Columns), append(joined.Columns, column)
		}
	}
	spellings := [2]map[string]string{{}, {}}
	keyOf := func(side int, row Row, columns []int) (string, error) {
		key, spelling := k.Of(row, columns)
		if other, ok := spellings[side][key]; ok && other != spelling {
			return "", &Error{0, fmt.Sprintf("it cannot be joined with %s, since two keys differ only in leading zeros, folders or endings: write the keys alike in both tables", name)}
		}
		spellings[side][key] = spelling
		return key, nil
	}
	byKey := map[string][]Row{}
	for row, err := range right.Rows {
		if err != nil {
			return nil, &Error{0, fmt.Sprintf("%s: %v", name, err)}
		}
		key, err := keyOf(1, row, to)
		if err != nil {
			return nil, err
		}
		byKey[key] = append(byKey[key], Row{row.Line, slices.Clone(row.Cells), slices.Clone(row.raw)})
	}
	hidden := map[string]int{} // the lines, by their keys
	for row := range right.Hidden {
		if key, _ := k.Of(row, to); key != "" {
			hidden[key] = row.Line
		}
	}
	combine := func(left, right Row) (Row, error) {
		row := Row{left.Line, make([]string, len(joined.Columns)), make([]string, len(joined.Columns))}
		for i, cell := range left.Cells {
			row.Cells[i], row.raw[i] = cell, left.Raw(i)
		}
		for i, cell := range right.Cells {
			switch at := places[i]; {
			case at < 0 || !isValue(cell):
			case !isValue(row.Cells[at]):
				row.Cells[at], row.raw[at] = cell, right.Raw(i)
			case WithoutZeros(ClassName(row.Cells[at])) != WithoutZeros(ClassName(cell)):
				return row, &Error{left.Line, fmt.Sprintf("%s has another value in its column of the same name, number %d: correct it, or rename one of the two columns", name, i+1)}
			}
		}
		return row, nil
	}
	matches := func(key string) []Row {
		if key == "" || byKey[key] == nil {
			return []Row{{}}
		}
		return byKey[key]
	}
	joined.hidden = func(yield func(Row) bool) {
		for row := range t.Hidden {
			key, _ := k.Of(row, from)
			for _, match := range matches(key) {
				if row, _ := combine(row, match); !yield(row) { // its other cells may be any text
					return
				}
			}
		}
		for row := range right.Hidden {
			if row, _ := combine(Row{Line: row.Line}, row); to != nil || !yield(row) {
				return
			}
		}
	}
	joined.Rows = func(yield func(Row, error) bool) {
		for row, err := range t.Rows {
			var key string
			if err == nil {
				key, err = keyOf(0, row, from)
			}
			if line, ok := hidden[key]; ok {
				err = &Error{0, fmt.Sprintf("the row in line %d of %s %s", line, name, HiddenRow)}
			}
			if err != nil {
				yield(row, err)
				return
			}
			for _, match := range matches(key) {
				if row, err := combine(row, match); !yield(row, err) || err != nil {
					return
				}
			}
		}
		for _, row := range byKey[""] {
			if to != nil || !yield(combine(Row{Line: row.Line}, row)) {
				return
			}
		}
	}
	return &joined, nil
}
