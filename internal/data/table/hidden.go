package table

import (
	"iter"
	"slices"
	"strings"
)

// HiddenRow is the remedy for a row that Hidden yields, and that names an image.
const HiddenRow = "lies inside a cell of another row: remove the stray quotation mark or line break before it"

// Hidden yields the further lines of each row that spans several, as if they were rows. Two stray
// quotation marks in one unit's rows swallow all rows between them, so whoever takes rows by a key
// must refuse a table in which one of these has a key that counts.
func (t *Table) Hidden(yield func(Row) bool) {
	if t.hidden != nil {
		t.hidden(yield)
	}
}

func linesInCells(records iter.Seq2[Row, error], separator string, columns int) iter.Seq[Row] {
	return func(yield func(Row) bool) {
		for row := range records { // Rows has the errors
			if !slices.ContainsFunc(row.Cells, func(cell string) bool { return strings.ContainsAny(cell, "\r\n") }) {
				continue
			}
			for i, line := range strings.Split(strings.ReplaceAll(strings.Join(row.Cells, separator), "\r", "\n"), "\n")[1:] {
				cells := make([]string, columns)
				copy(cells, strings.Split(line, separator))
				if !yield(Row{Line: row.Line + 1 + i, Cells: cells}) {
					return
				}
			}
		}
	}
}
