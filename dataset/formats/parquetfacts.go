package formats

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/parquet-go/parquet-go"
)

// Facts gives numbers of classes by their names.
func (p *parquetFile) Facts(yield func(row int64, facts map[string]any) error) (err error) {
	defer parquetFailed(&err)
	var columns []factColumn
	for _, at := range p.file.Schema().Columns() {
		c, ok := p.file.Schema().Lookup(at...)
		boxes := at[0] == "objects" && slices.Contains(at, "bbox") // their numbers follow each other in one list
		if ok && (len(at) == 1 && c.MaxRepetitionLevel == 0 || c.MaxRepetitionLevel == 1 || boxes) && c.ColumnIndex != p.images.ColumnIndex {
			columns = append(columns, newFactColumn(p.file.Root(), at, c.ColumnIndex))
		}
	}
	row := int64(0)
	for _, group := range p.file.RowGroups() {
		chunks := group.ColumnChunks()
		values := make([]*parquetValues, len(columns))
		for i, c := range columns {
			values[i] = &parquetValues{pages: chunks[c.index].Pages()}
			defer values[i].pages.Close()
		}
		for range group.NumRows() {
			facts := map[string]any{}
			for i, c := range columns {
				fact, err := c.read(values[i], p.names[c.name])
				if err != nil {
					return fmt.Errorf("its column %s cannot be read: %w", c.name, err)
				}
				if fact != nil {
					facts[c.name] = fact
				}
			}
			if err := yield(row, facts); err != nil {
				return err
			}
			row++
		}
	}
	return nil
}

// factColumn is a column of plain values, or of lists of such.
type factColumn struct {
	name  string // as objects.category, for a list within a struct
	index int
	// item is the definition level from which a value is an item of a list. One less is an empty list. 0: it is no list.
	item int
}

func newFactColumn(node *parquet.Column, path []string, index int) factColumn {
	c := factColumn{index: index}
	var names []string
	for i, name := range path {
		if node = node.Column(name); node.Repeated() {
			c.item = node.MaxDefinitionLevel()
		}
		if i == 0 || !slices.Contains([]string{"list", "element", "item", "array", "bag", "array_element"}, name) {
			names = append(names, name)
		}
	}
	c.name = strings.Join(names, ".")
	return c
}

// read is the column's value in the next row, or nil.
func (c factColumn) read(values *parquetValues, names []string) (any, error) {
	v, err := values.next()
	if err != nil || c.item == 0 {
		return plainFact(v, names), err
	}
	if v.DefinitionLevel() < c.item-1 {
		return nil, nil
	}
	items := []any{}
	for {
		if item := plainFact(v, names); item != nil && len(items) < maxText {
			items = append(items, item)
		}
		if err := values.fill(); err == io.EOF || err == nil && values.buffer[0].RepetitionLevel() == 0 {
			return items, nil
		}
		if v, err = values.next(); err != nil {
			return nil, err
		}
	}
}

// maxText is how many bytes a text may have that tells of an image.
const maxText = 1 << 12

// plainFact is a value as a table can hold it, or nil.
func plainFact(v parquet.Value, names []string) any {
	switch v.Kind() {
	case parquet.Boolean:
		return v.Boolean()
	case parquet.Int32, parquet.Int64:
		n := v.Int64()
		if v.Kind() == parquet.Int32 {
			n = int64(v.Int32())
		}
		if names == nil {
			return n
		}
		if n >= 0 && n < int64(len(names)) {
			return names[n]
		}
	case parquet.Float, parquet.Double:
		x := v.Double()
		if v.Kind() == parquet.Float {
			x = float64(v.Float())
		}
		if !math.IsNaN(x) && !math.IsInf(x, 0) { // which no table can hold
			return x
		}
	case parquet.ByteArray:
		if text := v.ByteArray(); len(text) <= maxText && utf8.Valid(text) {
			return string(text)
		}
	}
	return nil
}

// parquetValues reads the values of a column, one after another.
type parquetValues struct {
	pages  parquet.Pages
	values parquet.ValueReader
	buffer []parquet.Value
}

func (p *parquetValues) next() (parquet.Value, error) {
	if err := p.fill(); err != nil {
		return parquet.Value{}, err
	}
	v := p.buffer[0]
	p.buffer = p.buffer[1:]
	return v, nil
}

// fill leaves at least one value in the buffer.
func (p *parquetValues) fill() error {
	for len(p.buffer) == 0 {
		if p.values == nil {
			page, err := p.pages.ReadPage()
			if err != nil {
				return err
			}
			p.values = page.Values()
		}
		p.buffer = make([]parquet.Value, 1024)
		n, err := p.values.ReadValues(p.buffer)
		p.buffer = p.buffer[:n]
		if err == io.EOF {
			p.values = nil
		} else if err != nil {
			return err
		}
	}
	return nil
}
