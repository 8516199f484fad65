package archive

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/readers"
	"github.com/dploda/dploda/internal/data/table"
)

// plainTables are the Parquet files without images that lie among other archives. They are tables of labels, such as
// those that img2dataset writes beside each shard.
func plainTables(files fs.FS, names []string) (tables []string) {
	isParquet := func(name string) bool { return strings.EqualFold(path.Ext(name), ".parquet") }
	if !slices.ContainsFunc(names, func(name string) bool { return IsArchive(name) && !isParquet(name) }) {
		return nil
	}
	for _, name := range names {
		if !isParquet(name) {
			continue
		}
		c, err := unpackFile(files, name)
		if err == nil {
			c.opened.Close()
		} else if errors.Is(err, readers.ErrNoImages) {
			tables = append(tables, name)
		}
	}
	return tables
}

// tableOf is the one among some tables that is called like an archive, or "".
func tableOf(archive string, tables []string) string {
	if i := slices.IndexFunc(tables, func(name string) bool { return Stem(name) == Stem(archive) }); i >= 0 {
		return tables[i]
	}
	return ""
}

// ofShard reports whether a table is called like one of some archives, whose records then stand for it.
func ofShard(file string, names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return name != file && IsArchive(name) && Stem(name) == Stem(file) })
}

// keyColumns name the samples in the table of a shard.
var keyColumns = []string{"key", "__key__", "file_name", "filename", "file", "path", "image", "image_id", "name", "id"}

// addTable adds each image's row in a table to its record. What its sidecars say comes first.
func (c *contents) addTable(files fs.FS, file string) {
	own := c.records
	c.sharded, c.records = true, func(yield func(record) error) error {
		rows, err := rowsByKey(files, file)
		if err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		complete := func(r record) error {
			for column, cell := range rows[sampleKey(r.image)] {
				if _, ok := r.facts[column]; !ok {
					r.facts[column] = cell
				}
			}
			return yield(r)
		}
		if own != nil {
			return own(complete)
		}
		for _, f := range c.files {
			if err := complete(record{f.name, map[string]any{}}); err != nil {
				return err
			}
		}
		return nil
	}
}

func sampleKey(at string) string {
	name, _ := sampleName(path.Base(at))
	return table.WithoutZeros(name)
}

func rowsByKey(files fs.FS, file string) (map[string]map[string]string, error) {
	f, err := files.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	t, err := table.Read(f, table.Format{Name: file})
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(keyColumns, func(name string) bool { return t.Column(name) >= 0 })
	if i < 0 {
		return nil, errors.New("no column names the samples of its shard: call that column key")
	}
	key, rows := t.Column(keyColumns[i]), map[string]map[string]string{}
	for row, err := range t.Rows {
		if err != nil {
			return nil, err
		}
		cells := map[string]string{}
		for i, cell := range row.Cells {
			if i != key {
				cells[t.Columns[i]] = cell
			}
		}
		name := sampleKey(row.Cells[key])
		if rows[name] != nil {
			return nil, errors.New("two rows name the same sample: keep one")
		}
		rows[name] = cells
	}
	return rows, nil
}
