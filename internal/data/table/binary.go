package table

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/data/readers"
)

// parseExcel reads a sheet of a workbook.
func parseExcel(content []byte, f Format) (*Table, error) {
	if readers.Workbook == nil {
		return nil, &Error{0, noReader}
	}
	sheets, rows, err := readers.Workbook(content, f.Sheet, MaxBytes)
	if err != nil {
		return nil, &Error{0, NotExcel}
	}
	if f.Sheet != "" && !slices.Contains(sheets, f.Sheet) {
		return nil, &Error{0, NoSheet}
	}
	t, err := newTable(func(yield func(Row, error) bool) {
		line := 0
		for cells, err := range rows {
			line++
			if err != nil {
				yield(Row{}, &Error{line, NotExcel})
				return
			}
			if slices.ContainsFunc(cells.Shown, isValue) && !yield(sheetRow(line, cells, f.Version), nil) {
				return
			}
		}
	}, f.NoHeader)
	if e := (*Error)(nil); errors.As(err, &e) && e.Problem == Empty && len(sheets) > 1 {
		t, err = &Table{Rows: func(func(Row, error) bool) {}}, nil // so that the others are named
	}
	if err == nil {
		t.Sheets = sheets
	}
	return t, err
}

// sheetRow has the cells as they are displayed, but for numbers that the display rounds.
func sheetRow(line int, c readers.Cells, version int) Row {
	for i := range min(len(c.Shown), len(c.Raw)) {
		x, err := strconv.ParseFloat(c.Raw[i], 64)
		if err != nil || c.Shown[i] == c.Raw[i] {
			continue
		}
		format := byte('f')
		if math.Abs(x) >= 1e15 { // Excel keeps 15 digits: this one is rounded for good
			format = 'E'
		}
		c.Raw[i] = strconv.FormatFloat(x, format, -1, 64)
		if Rounded(c.Shown[i]) {
			c.Shown[i] = c.Raw[i]
		} else if version >= Version {
			c.Shown[i] = exactly(c.Shown[i], x)
		}
	}
	return Row{line, c.Shown, c.Raw}
}

// displayed is one number amid text, unlike a date or a time.
var displayed = regexp.MustCompile(`^(\D*?)(\d[\d,]*(?:\.\d*)?|\.\d+)(E[-+]\d+|(?: +\d+)?/\d+)?(\D*)$`)

// exactly is a cell as it is displayed, unless that rounds, groups or scales its number, or hides its sign.
func exactly(shown string, x float64) string {
	m := displayed.FindStringSubmatch(strings.TrimSpace(shown))
	if m == nil || month.MatchString(shown) || strings.Contains(m[3], "/") && x > 1000 {
		return shown
	}
	symbol := ""
	if strings.Contains(m[4], "%") {
		x, symbol = 100*x, "%"
	}
	x, _ = strconv.ParseFloat(strconv.FormatFloat(x, 'e', 14, 64), 64) // the 15 digits that Excel keeps
	y, err := strconv.ParseFloat(m[2], 64)
	if year := err == nil && y >= 1900 && x > 2*y; year || err == nil && m[3] == "" && y == math.Abs(x) && (x >= 0 || strings.Contains(m[1], "-")) {
		return shown
	}
	return strconv.FormatFloat(x, 'f', -1, 64) + symbol
}

var month = regexp.MustCompile(`(?i)jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec|\d ?[ap]m`)

// parseParquet reads the columns of plain values, and of lists of such.
func parseParquet(content []byte, _ Format) (*Table, error) {
	if readers.Parquet == nil {
		return nil, &Error{0, noReader}
	}
	file, err := readers.Parquet(bytes.NewReader(content), int64(len(content)), MaxBytes, false)
	var text []byte
	if err == nil {
		defer file.Close()
		text, err = expand(func(w io.Writer) error {
			lines := json.NewEncoder(w)
			return file.Facts(func(_ int64, facts map[string]any) error { return lines.Encode(facts) })
		})
	}
	switch {
	case errors.Is(err, readers.ErrTooLarge), errors.Is(err, ErrOverLimit):
		return nil, &Error{0, TooLong}
	case err != nil:
		return nil, &Error{0, NotParquet}
	}
	return fromObjects(jsonLines(text))
}
