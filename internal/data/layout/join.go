package layout

import (
	"fmt"
	"path"
	"slices"

	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/table"
)

// Join is a further table within the data folder. A survey needs only its File.
type Join struct {
	File string `json:"file"`
	// Key are its columns that say which rows of the tables before it a row belongs to, and To their names in
	// these tables, if they differ. Without any, its rows are appended.
	Key []string `json:"key,omitempty"`
	To  []string `json:"to,omitempty"`
	// ByName compares paths by the file's name alone, without its ending.
	ByName bool `json:"by_name,omitempty"`
	// The rest is as in Table, but that without a header the columns after the first are called after the file.
	Sheet     string `json:"sheet,omitempty"`
	NoHeader  bool   `json:"no_header,omitempty"`
	Separator string `json:"separator,omitempty"`
}

// Keys returns the join's key columns. The join's own table is the right one.
func (j Join) Keys() table.Keys {
	k := table.Keys{Left: j.To, Right: j.Key, ByName: j.ByName}
	if len(k.Left) == 0 {
		k.Left = j.Key
	}
	return k
}

// Open reads the table. Without a header, its columns after the first are called after the file.
func (j Join) Open(t datadir.Dir, version int) (*table.Table, error) {
	rows, err := OpenTable(t, Table{Sheet: j.Sheet, NoHeader: j.NoHeader, Separator: j.Separator, Version: version}.Format(slashed(j.File)))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", j.File, err)
	}
	for i := 1; j.NoHeader && i < len(rows.Columns); i++ {
		name := Stem(table.Unpacked(path.Base(slashed(j.File))))
		if len(rows.Columns) > 2 {
			name += "." + rows.Columns[i]
		}
		rows.Columns[i] = name
	}
	return rows, nil
}

// Reads reports whether a file is the table of labels, or is joined to it.
func (y Layout) Reads(file string) bool {
	return file == y.Table.File || slices.ContainsFunc(y.Join, func(j Join) bool { return j.File == file })
}

// OpenLabels reads the table of labels with all that is joined to it.
func (y Layout) OpenLabels(t datadir.Dir) (*table.Table, error) {
	rows, err := OpenTable(t, y.Table.Format(slashed(y.Table.File)))
	if err != nil {
		return nil, err
	}
	return y.JoinTo(t, rows, false)
}

// JoinTo joins the further tables to one of labels. One of test images takes only those whose keys it has.
func (y Layout) JoinTo(t datadir.Dir, rows *table.Table, test bool) (*table.Table, error) {
	for _, j := range y.Join {
		if test && rows.Places(j.Keys().Left) == nil {
			continue
		}
		right, err := j.Open(t, y.Table.Version)
		if err != nil {
			return nil, err
		}
		if rows, err = rows.Join(right, j.Keys(), j.File); err != nil {
			return nil, err
		}
	}
	return rows, nil
}

func (j Join) describe() string {
	if len(j.Key) == 0 {
		return fmt.Sprintf("further rows in %q", j.File)
	}
	return fmt.Sprintf("further columns in %q, joined by %s", j.File, Joined(Quoted(j.Keys().Left)))
}
