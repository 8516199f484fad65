// Package table reads tables of labels and units in the formats that people save them in.
package table

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/plaintext"
)

// Table is a sheet of an Excel workbook, Parquet, JSON, JSON Lines, or text with commas,
// semicolons, tabs or bars between its columns, in UTF-8 or marked UTF-16.
type Table struct {
	Columns   []string // their names, without spaces around them
	Rows      iter.Seq2[Row, error]
	Sheets    []string // all of a workbook
	Separator string   // of text

	beside *Table        // the other members of a JSON object whose array is the table
	hidden iter.Seq[Row] // see Hidden; nil: the format can hide none
}

// Row is a row that has a value. Its cells are as many as the table has columns, and
// hold until the next row.
type Row struct {
	Line  int // in the file, from 1
	Cells []string
	raw   []string // of a workbook
}

// Raw is a cell's value without the number format of a workbook, which may differ from cell to cell.
func (r Row) Raw(column int) string {
	if column < len(r.raw) {
		return r.raw[column]
	}
	return r.Cells[column]
}

// Format is what the content of a file does not tell.
type Format struct {
	Name  string // of the file: one that ends with .json may be one JSON value
	Sheet string // "": the first
	// NoHeader says that the first line is a row. The columns are called 1, 2, and so on.
	NoHeader bool
	// Separator parts the columns of a text without a header; "" is a comma. A space parts a
	// line once, before its last word, since paths may hold spaces.
	Separator string
	Version   int // data.table.version
}

// Version is the latest way to read cells. Before it, a workbook's numbers were rounded as they are displayed.
const Version = 2

// Error is what is wrong with a table. It holds no text of the file, which may name
// people.
type Error struct {
	Line    int // 0: the whole file
	Problem string
}

func (e *Error) Error() string {
	if e.Line == 0 {
		return e.Problem
	}
	return fmt.Sprintf("line %d: %s", e.Line, e.Problem)
}

// Kind returns what programs are told.
func (*Error) Kind() problem.Kind { return problem.BadTable }

// MaxBytes bounds a table, packed or not.
const MaxBytes = 1 << 30

const (
	TooLong         = "it has more than 1 GiB; leave out columns that say nothing of class and unit"
	Empty           = "it is empty"
	NotText         = `it is not text in UTF-8: save it as "CSV UTF-8" in the spreadsheet, or with the encoding UTF-8 in an editor`
	OldExcel        = "it is a workbook of Excel 2003 or earlier: save it as .xlsx or as CSV UTF-8"
	NoSheet         = "it has no such sheet (data.table.sheet)"
	NotParquet      = "it is a damaged Parquet file"
	noReader        = "it is a workbook or Parquet, which this program was built without (package dataset/formats): save it as CSV UTF-8"
	NotExcel        = "it is an archive or a damaged workbook: unpack it, or save the table as .xlsx or as CSV UTF-8"
	BadQuotes       = "a quotation mark stands where none can: a value with one in it stands between quotation marks, and its own are doubled"
	ExtraFields     = "the line has more values than the first line has names; a value with a separator in it stands between quotation marks"
	NoRows          = `it is JSON without rows, such as [{"file_name": "1.png", "label": "cat"}] or {"1.png": "cat"}`
	RowsBesideArray = "one member of its JSON object is an array and is taken for the table, though others look like rows: give all rows one form"
	BadJSON         = `the line must hold one JSON object, such as {"file_name": "1.png", "label": "cat"}`
)

// Read reads a whole file, whose rows are then parsed one by one.
func Read(file io.Reader, f Format) (*Table, error) {
	content, err := ReadAtMost(file, MaxBytes)
	if err == nil {
		content, err = unpack(content, f.Name)
		f.Name = Unpacked(f.Name)
	}
	switch {
	case errors.Is(err, ErrOverLimit):
		return nil, &Error{0, TooLong}
	case err != nil:
		return nil, err
	case bytes.HasPrefix(content, []byte("\xd0\xcf\x11\xe0")):
		return nil, &Error{0, OldExcel}
	}
	if r := readerOf(binaryReaders, content, f); r != nil {
		return r.parse(content, f)
	}
	text, err := plaintext.Decode(content)
	if err != nil {
		return nil, &Error{0, NotText}
	}
	if len(bytes.TrimSpace(text)) == 0 {
		return nil, &Error{0, Empty}
	}
	return readerOf(textReaders, text, f).parse(text, f)
}

// A reader is that of one format. The first that takes a file reads it.
type reader struct {
	name  string
	takes func(content []byte, f Format) bool
	parse func(content []byte, f Format) (*Table, error)
}

var (
	binaryReaders = []reader{
		{"xlsx", func(b []byte, _ Format) bool { return bytes.HasPrefix(b, []byte("PK\x03\x04")) }, parseExcel},
		{"parquet", func(b []byte, _ Format) bool {
			return bytes.HasPrefix(b, []byte("PAR1")) && bytes.HasSuffix(b, []byte("PAR1"))
		}, parseParquet},
	}
	textReaders = []reader{
		{"json", isJSON, parseJSON},
		{"jsonl", func(b []byte, _ Format) bool { return bytes.TrimSpace(b)[0] == '{' }, parseJSONLines},
		{"counted", func(b []byte, f Format) bool { return !f.NoHeader && counted.Match(b) }, parseCounted},
		{"list", func(_ []byte, f Format) bool { return f.NoHeader && f.Separator == " " }, parseList},
		{"csv", func([]byte, Format) bool { return true }, parseCSV},
	}
)

func readerOf(all []reader, content []byte, f Format) *reader {
	if i := slices.IndexFunc(all, func(r reader) bool { return r.takes(content, f) }); i >= 0 {
		return &all[i]
	}
	return nil
}

// Formats names those that are read.
func Formats() (names []string) {
	for _, r := range slices.Concat(binaryReaders, textReaders) {
		names = append(names, r.name)
	}
	return names
}

// titleRows is how many rows with a single value, such as a title, may stand above the names
// of the columns.
const titleRows = 10

// newTable takes the rows of a file, of which the first that has several values names the
// columns; without such a row at its beginning there is one column.
func newTable(all iter.Seq2[Row, error], noHeader bool) (*Table, error) {
	t := &Table{}
	header, n := 0, 0 // the header's place among the rows
	for row, err := range all {
		if err != nil {
			return nil, err
		}
		values := 0 // up to the last that is none
		for i, cell := range row.Cells {
			if isValue(cell) {
				values = i + 1
			}
		}
		if noHeader {
			header = -1
			for i := range row.Cells {
				t.Columns = append(t.Columns, strconv.Itoa(i+1))
			}
			break
		}
		if n == 0 || values > 1 {
			header, t.Columns = n, nil
			for _, name := range row.Cells {
				t.Columns = append(t.Columns, strings.TrimSpace(name))
			}
		}
		if n++; values > 1 || n > titleRows {
			break
		}
	}
	for len(t.Columns) > 0 && t.Columns[len(t.Columns)-1] == "" {
		t.Columns = t.Columns[:len(t.Columns)-1]
	}
	if len(t.Columns) == 0 {
		return nil, &Error{0, Empty}
	}
	t.Rows = func(yield func(Row, error) bool) {
		n := 0
		for row, err := range all {
			if n++; err == nil && n <= header+1 {
				continue
			}
			if err == nil {
				err = row.fit(len(t.Columns))
			}
			if !yield(row, err) || err != nil {
				return
			}
		}
	}
	return t, nil
}

// fit brings a row to n cells: programs leave out empty ones at its end, or add some.
func (r *Row) fit(n int) error {
	for len(r.Cells) < n {
		r.Cells = append(r.Cells, "")
	}
	if slices.ContainsFunc(r.Cells[n:], isValue) {
		return &Error{r.Line, ExtraFields}
	}
	r.Cells = r.Cells[:n]
	return nil
}

func isValue(cell string) bool { return strings.TrimSpace(cell) != "" }

// parseCSV reads text with separators. Rows that were cleared are saved as separators
// alone, and count for nothing.
func parseCSV(text []byte, f Format) (*Table, error) {
	if !bytes.Contains(text, []byte("\n")) {
		text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n")) // as old Macs end lines
	}
	separator, hinted := separatorOf(text)
	if f.NoHeader { // where no names of columns would show that a row has tipped the guess
		separator = rune(cmp.Or(f.Separator, ",")[0])
	}
	records := func(yield func(Row, error) bool) {
		r := csv.NewReader(bytes.NewReader(text))
		r.Comma, r.FieldsPerRecord, r.ReuseRecord = separator, -1, true
		for first := true; ; first = false {
			cells, err := r.Read()
			if err == io.EOF {
				return
			}
			if err != nil {
				var malformed *csv.ParseError
				errors.As(err, &malformed) // a reader of memory has no other
				yield(Row{}, &Error{malformed.StartLine, BadQuotes})
				return
			}
			line, _ := r.FieldPos(0)
			if first && hinted || !slices.ContainsFunc(cells, isValue) {
				continue
			}
			if !yield(Row{Line: line, Cells: cells}, nil) {
				return
			}
		}
	}
	t, err := newTable(records, f.NoHeader)
	if err != nil {
		return nil, err
	}
	if t.Separator = string(separator); bytes.ContainsRune(text, '"') {
		t.hidden = linesInCells(records, t.Separator, len(t.Columns))
	}
	return t, nil
}

// parseList reads lines such as "images/1.png 0".
func parseList(text []byte, _ Format) (*Table, error) {
	return &Table{Columns: []string{"1", "2"}, Separator: " ", Rows: func(yield func(Row, error) bool) {
		row := Row{}
		for line := range strings.Lines(string(text)) {
			row.Line++
			line = strings.TrimSpace(line)
			row.Cells = []string{line, ""}
			if i := strings.LastIndexAny(line, " \t"); i >= 0 {
				row.Cells = []string{strings.TrimSpace(line[:i]), line[i+1:]}
			}
			if line != "" && !yield(row, nil) {
				return
			}
		}
	}}, nil
}

const separators = ",;\t|"

// separatorOf is what parts the columns: what the line sep=; says that Excel writes and
// reads, or else the separator that gives the most of the first rows equally many values and,
// of several such, the most values.
func separatorOf(text []byte) (separator rune, hinted bool) {
	if hint, ok := bytes.CutPrefix(text, []byte("sep=")); ok && len(hint) > 1 && strings.ContainsRune(separators, rune(hint[0])) && (hint[1] == '\r' || hint[1] == '\n') {
		return rune(hint[0]), true
	}
	mostRows, most, separator := 0, 0, ','
	for _, candidate := range separators {
		r := csv.NewReader(bytes.NewReader(text))
		r.Comma, r.LazyQuotes, r.FieldsPerRecord, r.ReuseRecord = candidate, true, -1, true
		widths := map[int]int{} // how many rows have so many values
		for range 2 * titleRows {
			if row, err := r.Read(); err == nil {
				widths[len(row)]++
			}
		}
		for values, rows := range widths {
			if values > 1 && (rows > mostRows || rows == mostRows && values > most) {
				mostRows, most, separator = rows, values, candidate
			}
		}
	}
	return separator, false
}

// Column finds a column by its name, in capitals or not; -1 if there is none, or two.
func (t *Table) Column(name string) int {
	if i := slices.Index(t.Columns, name); i >= 0 && !slices.Contains(t.Columns[i+1:], name) {
		return i
	}
	found := -1
	for i, column := range t.Columns {
		if strings.EqualFold(column, name) {
			if found >= 0 {
				return -1
			}
			found = i
		}
	}
	return found
}
