package images

import (
	"encoding/binary"
	"encoding/csv"
	"io"
	"math"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/system/disk"
)

// MetadataCSV lies in a folder of images that have several labels.
const MetadataCSV = "metadata.csv"

// Metadata are the labels of images that have several.
type Metadata struct {
	attributes.Table
	Row     func(i int) attributes.Row
	Regions bool // the images' masks and objects have columns beside the labels
}

// Header is the table's columns, with a suffix where Hugging Face datasets would take one for the image or its regions.
func (m *Metadata) Header() []string {
	header := m.Columns()
	for i, name := range header {
		if name == "image" || m.Regions && (name == "mask" || name == "objects") || strings.HasSuffix("_"+strings.TrimSuffix(name, "s"), "_file_name") {
			for slices.Contains(header, name) {
				name += "_label"
			}
			header[i] = name
		}
	}
	return header
}

// Types returns the Arrow type of each column.
func (m *Metadata) Types() (types []string) {
	values := map[string][]string{m.ClassColumn: m.Classes}
	for _, a := range m.Schema {
		values[a.Name] = a.Values
	}
	for _, column := range m.Columns() {
		types = append(types, typeOf(values[column]))
	}
	return types
}

// typeOf returns a column's Arrow type. It is numeric only if that keeps the text of every value, which it would not
// for 01 or 1.10.
func typeOf(values []string) string {
	if len(values) == 2 && slices.Contains([]string{"False True", "false true", "FALSE TRUE"}, slices.Min(values)+" "+slices.Max(values)) {
		return "bool"
	}
	integers, decimals := values != nil, values != nil
	for _, value := range values {
		n, _ := strconv.ParseInt(value, 10, 64)
		x, _ := strconv.ParseFloat(value, 64)
		integers = integers && strconv.FormatInt(n, 10) == value
		decimals = decimals && strconv.FormatFloat(x, 'f', -1, 64) == value && math.Abs(x) < 1<<53
	}
	switch {
	case integers:
		return "int64"
	case decimals:
		return "float64"
	}
	return "string"
}

// signed matches the values that begin with a sign and compute nothing: numbers, bins, +/- and -ve.
var signed = regexp.MustCompile(`^([-+/ ]+|[-+](\pL+|[\d.,]+([eE][-+]?\d+)?( ?[\pL%°]+|\+| to -?[\d.]+)?))$`)

// isFormula reports a cell that a spreadsheet would compute.
func isFormula(cell string) bool {
	cell = strings.TrimSpace(cell)
	return strings.IndexAny(cell, "=+-@") == 0 && !signed.MatchString(cell)
}

// HasFormulas reports a name or value that gets an apostrophe in MetadataCSV.
func (m *Metadata) HasFormulas() bool {
	texts := slices.Concat(m.Columns(), m.Classes)
	for _, a := range m.Schema {
		texts = append(append(texts, a.Name), a.Values...)
	}
	return slices.ContainsFunc(texts, isFormula)
}

// Defused are cells as MetadataCSV has them, with an apostrophe before each formula.
func Defused(cells []string) (line []string) {
	for _, cell := range cells {
		if isFormula(cell) {
			cell = "'" + cell
		}
		line = append(line, cell)
	}
	return line
}

// Cells are image i's line of the Metadata.
func (l Layout) Cells(i int) (cells []string) {
	row := l.Metadata.Row(i)
	for _, column := range l.Metadata.Columns() {
		cells = append(cells, l.Metadata.Cell(column, l.Label(i), row))
	}
	return cells
}

// folders returns the folder of each class. The images of an implicit class need none.
func (l Layout) folders() []string {
	if l.Metadata != nil && l.Metadata.ClassColumn == "" || l.Regions != nil && len(l.Classes) == 1 {
		return []string{""}
	}
	return SafeNames(l.Classes)
}

func (f *Folder) writeCSV(folder string) error {
	return disk.Stream(filepath.Join(folder, MetadataCSV), func(file io.Writer) error {
		w := csv.NewWriter(file)
		err := w.Write(append([]string{"file_name"}, Defused(f.layout.Metadata.Header())...))
		for i := 0; i < f.layout.Images && err == nil; i++ {
			err = w.Write(append([]string{f.file(i)}, Defused(f.layout.Cells(i))...))
		}
		w.Flush()
		return w.Error()
	})
}

// writeMetadata stores the table as text, and the attributes as indices of their values.
func (z *NPZ) writeMetadata() error {
	l, schema, header := z.layout, z.layout.Metadata.Schema, z.layout.Metadata.Header()
	values := 0
	for _, a := range schema {
		values = max(values, len(a.Values))
	}
	for _, array := range []struct {
		name  string
		shape []int
		row   func(int) []string
	}{
		{"metadata_columns", []int{len(header)}, func(j int) []string { return header[j : j+1] }},
		{"metadata_types", []int{len(header)}, func(j int) []string { return l.Metadata.Types()[j : j+1] }},
		{"metadata", []int{l.Images, len(header)}, l.Cells},
		{"attribute_names", []int{len(schema)}, func(j int) []string { return []string{schema[j].Name} }},
		{"attribute_values", []int{len(schema), values}, func(j int) []string { return slices.Concat(schema[j].Values, make([]string, values))[:values] }},
	} {
		if err := z.writeText(array.name, array.shape, array.row); err != nil {
			return err
		}
	}
	return z.writeArray("attributes", "<i8", []int{l.Images, len(schema)}, func(i int) (row []byte) {
		for _, value := range l.Metadata.Row(i) {
			row = binary.LittleEndian.AppendUint64(row, uint64(value))
		}
		return row
	})
}
