package attributes

import (
	"slices"
	"strings"
)

// A Table is all labels of a collection, as the owner's table has them.
type Table struct {
	ClassColumn string   `json:"class_column"` // "" if the one class is implicit
	Classes     []string `json:"classes"`
	Schema      Schema   `json:"attributes"`
}

func (a Attribute) column() string {
	if a.List != nil {
		return a.List.Column
	}
	return a.Name
}

// Columns are the owner's, with the class first. The items of a list share one.
func (t Table) Columns() (columns []string) {
	if t.ClassColumn != "" {
		columns = append(columns, t.ClassColumn)
	}
	for _, a := range t.Schema {
		if !slices.Contains(columns, a.column()) {
			columns = append(columns, a.column())
		}
	}
	return columns
}

// Cell is a column's text for a row without unknown values.
func (t Table) Cell(column string, class int, row Row) string {
	if column == t.ClassColumn {
		return t.Classes[class]
	}
	var list List
	var items []string
	for j, a := range t.Schema {
		if a.column() != column {
			continue
		}
		if a.List == nil {
			return a.Values[row[j]]
		}
		if list = *a.List; row[j] == 1 {
			items = append(items, a.Name)
		}
	}
	if items == nil {
		return list.None
	}
	return strings.Join(items, list.Separator)
}
