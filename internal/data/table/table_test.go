package table

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/xuri/excelize/v2"
	"golang.org/x/text/encoding/unicode"

	_ "github.com/dploda/dploda/dataset/formats"
	"github.com/dploda/dploda/internal/data/testfiles"
	"github.com/dploda/dploda/internal/data/testfiles/workbook"
)

// cellsOf are all rows of a table behind its columns.
func cellsOf(content []byte) ([][]string, error) { return cellsAs(content, Format{}) }

func cellsAs(content []byte, f Format) (all [][]string, err error) {
	t, err := Read(bytes.NewReader(content), f)
	if err != nil {
		return nil, err
	}
	all = append(all, t.Columns)
	for row, err := range t.Rows {
		if err != nil {
			return nil, err
		}
		all = append(all, append([]string(nil), row.Cells...))
	}
	return all, nil
}

// TestTablesAsPeopleSaveThem: the same rows in every dress.
func TestTablesAsPeopleSaveThem(t *testing.T) {
	const plain = "image,label,age\n1.png,Müller,7\n2.png,\"a, b\",\n"
	want := [][]string{{"image", "label", "age"}, {"1.png", "Müller", "7"}, {"2.png", "a, b", ""}}
	semicolons := strings.NewReplacer(",", ";", "\"a, b\"", "a, b").Replace(plain)
	for name, content := range map[string][]byte{
		"plain":             []byte(plain),
		"a mark before it":  []byte("\ufeff" + plain),
		"lines of Windows":  []byte(strings.ReplaceAll(plain, "\n", "\r\n")),
		"lines of old Macs": []byte(strings.ReplaceAll(plain, "\n", "\r")),
		"semicolons":        []byte(semicolons),
		"sep=":              []byte("sep=;\r\n" + semicolons),
		"tabs":              []byte("image\tlabel\tage\n1.png\tMüller\t7\n2.png\ta, b\t\n"),
		"UTF-16":            testfiles.UTF16(t, unicode.LittleEndian, unicode.UseBOM, plain),
		"UTF-16, big":       testfiles.UTF16(t, unicode.BigEndian, unicode.UseBOM, plain),
		"cleared rows":      []byte("image,label,age,,\n1.png,Müller,7,,\n,,,,\n2.png,\"a, b\"\n,,,,\n\n"),
		"a title above it":  []byte("Export of today\n\n" + semicolons),
		"Excel":             workbook.Of(t, [][]any{{"image", "label", "age"}, {"1.png", "Müller", 7}, {}, {"2.png", "a, b"}}),
	} {
		got, err := cellsOf(content)
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%s: %v\n%s", name, err, diff)
		}
	}
	got, err := cellsOf([]byte("{\"label\": \"cat\", \"file_name\": \"1.png\"}\r\n\n{\"file_name\": \"2.png\", \"n\": 1e3, \"label\": null, \"boxes\": [1, 2]}"))
	if diff := cmp.Diff([][]string{{"boxes", "file_name", "label", "n"}, {"", "1.png", "cat", ""}, {"[1, 2]", "2.png", "", "1e3"}}, got); err != nil || diff != "" {
		t.Errorf("JSON Lines: %v\n%s", err, diff)
	}
}

// TestExcelNumbers: identities keep all of their digits, whatever width a cell has.
func TestExcelNumbers(t *testing.T) {
	got, err := cellsOf(workbook.Of(t, [][]any{{"id"}, {123456789012345}, {0.5}, {true}}))
	if diff := cmp.Diff([][]string{{"id"}, {"123456789012345"}, {"0.5"}, {"TRUE"}}, got); err != nil || diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
}

// TestColumnsByName: capitals do not matter unless they tell two columns apart.
func TestColumnsByName(t *testing.T) {
	parsed, err := Read(strings.NewReader(" Image ,id,ID,x,x\n"), Format{})
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]int{"image": 0, "Image": 0, "id": 1, "ID": 2, "Id": -1, "x": -1, "y": -1, "": -1} {
		if got := parsed.Column(name); got != want {
			t.Errorf("%q: %d, want %d", name, got, want)
		}
	}
}

func TestTablesThatAreNone(t *testing.T) {
	for content, want := range map[string]Error{
		"":                              {0, Empty},
		" \n\n":                         {0, Empty},
		",,\n,,\n":                      {0, Empty},
		"a\x00,\x00b\x00\n\x00":         {0, NotText},
		"image,label\n1,M\xfcller\n":    {0, NotText},
		"\xd0\xcf\x11\xe0\xa1":          {0, OldExcel},
		"PK\x03\x04 and more":           {0, NotExcel},
		"image,label\n1,a\n2,\"b\" c\n": {3, BadQuotes},
		"image,label\n1,a\n2,b,c\n":     {3, ExtraFields},
		"{\"a\": 1}\n[1]\n":             {2, BadJSON},
		"{\n\"a\": 1\n}":                {1, BadJSON},
	} {
		_, err := cellsOf([]byte(content))
		var got *Error
		if !errors.As(err, &got) || *got != want {
			t.Errorf("%q: got %v, want %v", content, err, &want)
		}
	}
}

// BenchmarkMillionRows reads large label tables.
func BenchmarkMillionRows(b *testing.B) {
	for name, line := range map[string]string{"CSV": "%07d.png,benign,patient %d\n", "JSONLines": "{\"file\": \"%07d.png\", \"label\": \"benign\", \"patient\": %d}\n"} {
		var content bytes.Buffer
		if name == "CSV" {
			content.WriteString("file,label,patient\n")
		}
		for i := range 1_000_000 {
			fmt.Fprintf(&content, line, i, i/3)
		}
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if all, err := Read(bytes.NewReader(content.Bytes()), Format{}); err != nil {
					b.Fatal(err)
				} else {
					for _, err := range all.Rows {
						if err != nil {
							b.Fatal(err)
						}
					}
				}
			}
		})
	}
}

// FuzzTable: whatever the bytes are, each row has a cell for each column, and what is
// wrong is a tableError, which quotes nothing.
func TestBrokenJSONNamesItsPlace(t *testing.T) {
	for text, want := range map[string]string{
		`{"a": [NaN, -Infinity, "NaN \" NaN"]}`: "",
		"{\n \"a\": 1\n \"b\": 2}":              "line 3: it is not valid JSON from column 2 on",
		"[1,\n2":                                "line 2: it is not valid JSON",
	} {
		if err := CheckJSON([]byte(text)); (err == nil) != (want == "") || err != nil && !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func FuzzTable(f *testing.F) {
	for _, seed := range []string{"a,b\n1,2\n", "1\na b c\nx 1 -1  1\n", "sep=;\na;b\n", "{\"a\": 1}\n", "a\x00,\x00b\x00", "\xfe\xff\x00a", "a\tb\n\"", "PK\x03\x04"} {
		f.Add([]byte(seed), uint8(0))
	}
	f.Add(workbook.Of(f, [][]any{{"a", "b"}, {1, "x"}}), uint8(2))
	f.Add([]byte(`{"a": [[1, 2], {"b": 1}, 3]}`), uint8(1))
	f.Add([]byte("a b 1\nc\n"), uint8(3))
	f.Fuzz(func(t *testing.T, content []byte, format uint8) {
		all, err := cellsAs(content, []Format{{}, {Name: "t.json"}, {NoHeader: true}, {NoHeader: true, Separator: " "}}[format%4])
		var known *Error
		if err != nil && !errors.As(err, &known) {
			t.Fatal(err)
		}
		for _, row := range all {
			if len(row) != len(all[0]) {
				t.Fatalf("%q", all)
			}
		}
	})
}

// TestDeclaredFormats: JSON, and tables without a header.
func TestDeclaredFormats(t *testing.T) {
	json := Format{Name: "t.JSON"}
	for _, c := range []struct {
		format        Format
		content, want string
	}{
		{json, `[{"file": "1.png", "label": 0}, {"file": "2.png"}]`, "[[file label] [1.png 0] [2.png ]]"},
		{json, `{"version": 2, "labels": [["1.png", 0], ["2.png", 1]]}`, "[[1 2] [1.png 0] [2.png 1]]"},
		{json, `{"1.png": "cat", "2.png": "dog"}`, "[[key value] [1.png cat] [2.png dog]]"},
		{json, "{\"a\": 1}\n{\"A\": 2}", "[[A a] [1 1] [2 2]]"},
		{json, `{"images": [], "annotations": []}`, NoRows},
		{Format{NoHeader: true}, "1.png,a;b;c\n2.png,d;e;f", "[[1 2] [1.png a;b;c] [2.png d;e;f]]"},
		{Format{NoHeader: true, Separator: " "}, "scan 1.png 0\r\n\r\n2.png\t1", "[[1 2] [scan 1.png 0] [2.png 1]]"},
		{Format{Sheet: "Labels"}, string(workbook.Of(t, [][]any{{"a"}})), NoSheet},
	} {
		cells, err := cellsAs([]byte(c.content), c.format)
		got := fmt.Sprint(cells)
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%.60q: got %s, want %s", c.content, got, c.want)
		}
	}
}

// TestStyledNumbers: a number has one raw value however its cell is styled, and keeps its digits.
func TestStyledNumbers(t *testing.T) {
	book := excelize.NewFile()
	styles := []*excelize.Style{{}, {}, {Fill: excelize.Fill{Type: "pattern", Pattern: 1, Color: []string{"FFFF00"}}}, {NumFmt: 3}, {NumFmt: 11}}
	for i, style := range styles {
		cell := fmt.Sprint("A", i+1)
		id, err := book.NewStyle(style)
		if err := errors.Join(err, book.SetCellInt("Sheet1", cell, 199000000017), book.SetCellStyle("Sheet1", cell, cell, id)); err != nil {
			t.Fatal(err)
		}
	}
	content, err := book.WriteToBuffer()
	if err != nil {
		t.Fatal(err)
	}
	rows, err := Read(content, Format{NoHeader: true})
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	for row, err := range rows.Rows {
		if n++; err != nil || row.Raw(0) != "199000000017" || Rounded(row.Cells[0]) {
			t.Errorf("row %d: %q, %q, %v", n, row.Cells, row.raw, err)
		}
	}
	if n != len(styles) {
		t.Errorf("%d rows", n)
	}
}
