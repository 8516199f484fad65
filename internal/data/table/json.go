package table

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
)

// object is a row of JSON.
type object struct {
	line   int
	values map[string]json.RawMessage
}

// fromObjects makes a table whose columns are the objects' keys, sorted.
func fromObjects(objects iter.Seq2[object, error]) (*Table, error) {
	known := map[string]bool{}
	for row, err := range objects {
		if err != nil {
			return nil, err
		}
		for key := range row.values {
			known[key] = true
		}
	}
	t := &Table{Columns: slices.Sorted(maps.Keys(known))}
	if len(t.Columns) > maxKeys {
		return nil, &Error{0, NoRows}
	}
	// Else one row with Label among rows with label would empty the column that is asked for.
	spellings := map[string][]string{}
	for _, key := range t.Columns {
		spellings[strings.ToLower(key)] = append(spellings[strings.ToLower(key)], key)
	}
	t.Rows = func(yield func(Row, error) bool) {
		cells := make([]string, len(t.Columns))
		for row, err := range objects {
			for i, key := range t.Columns {
				value, ok := row.values[key]
				if !ok {
					for _, other := range spellings[strings.ToLower(key)] {
						if value, ok = row.values[other]; ok {
							break
						}
					}
				}
				cells[i] = plainText(value)
			}
			if !yield(Row{Line: row.line, Cells: cells}, err) {
				return
			}
		}
	}
	return t, nil
}

// maxKeys bounds the columns, since each row has a cell for each.
const maxKeys = 1 << 17

// isJSON leaves to JSON Lines a file whose first line is a whole object.
func isJSON(text []byte, f Format) bool {
	if !strings.EqualFold(path.Ext(f.Name), ".json") {
		return false
	}
	first, rest, _ := bytes.Cut(bytes.TrimSpace(text), []byte("\n"))
	if first[0] != '{' && first[0] != '[' {
		return json.Valid(text)
	}
	return len(rest) == 0 || first[0] == '[' || CheckJSON(first) != nil
}

// CheckJSON says where a text stops being JSON. It first overwrites NaN and Infinity, which Python writes, by "".
func CheckJSON(text []byte) error {
	blankNonFinite(text)
	if json.Valid(text) {
		return nil
	}
	at := len(text)
	if e := (*json.SyntaxError)(nil); errors.As(json.Unmarshal(text, new(struct{})), &e) {
		at = int(e.Offset)
	}
	before := text[:max(at-1, 0)]
	return &Error{1 + bytes.Count(before, []byte("\n")), fmt.Sprintf("it is not valid JSON from column %d on: correct it, or export it again", len(before)-bytes.LastIndexByte(before, '\n'))}
}

func blankNonFinite(text []byte) {
	for i, quoted := 0, false; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			quoted = !quoted
		case c == '\\':
			i++
		case !quoted && (c == 'N' || c == 'I' || c == '-'):
			for _, word := range []string{"NaN", "Infinity", "-Infinity"} {
				if bytes.HasPrefix(text[i:], []byte(word)) {
					i += copy(text[i:], `""       `[:len(word)]) - 1
				}
			}
		}
	}
}

func parseJSONLines(text []byte, _ Format) (*Table, error) {
	blankNonFinite(text)
	return fromObjects(jsonLines(text))
}

func jsonLines(text []byte) iter.Seq2[object, error] {
	return func(yield func(object, error) bool) {
		row := object{values: map[string]json.RawMessage{}}
		for line := range bytes.Lines(text) {
			row.line++
			if line = bytes.TrimSpace(line); len(line) == 0 {
				continue
			}
			clear(row.values)
			if err := json.Unmarshal(line, &row.values); err != nil || row.values == nil {
				yield(row, &Error{row.line, BadJSON})
				return
			}
			if !yield(row, nil) {
				return
			}
		}
	}
}

// parseJSON reads an array of rows, an object whose only array is one, or an object whose members
// are rows, with their names in a column key. A row is an object, an array with the columns 1, 2
// and so on, or a single value.
func parseJSON(text []byte, _ Format) (*Table, error) {
	if err := CheckJSON(text); err != nil {
		return nil, err
	}
	text = bytes.TrimSpace(text)
	var members map[string]json.RawMessage
	if json.Unmarshal(text, &members) == nil {
		arrays := 0
		for key, value := range members {
			if value[0] == '[' {
				text = value
				arrays++
				delete(members, key)
			}
		}
		if arrays > 1 {
			return nil, &Error{0, NoRows}
		}
	}
	var rows []json.RawMessage
	if json.Unmarshal(text, &rows) != nil {
		return fromMembers(members)
	}
	t, err := fromRows(rows, nil)
	if err == nil {
		t.beside, _ = fromMembers(members) // nil without any
	}
	return t, err
}

// PassesOver reports whether the table is the array in a JSON object whose other members, read as
// rows, have a column too. One row that is an array would then have displaced all others.
func (t *Table) PassesOver(column string) bool {
	return t.beside != nil && slices.ContainsFunc(t.beside.Columns, func(name string) bool { return strings.EqualFold(name, column) })
}

func fromMembers(members map[string]json.RawMessage) (*Table, error) {
	keys := slices.Sorted(maps.Keys(members))
	rows := make([]json.RawMessage, len(keys))
	for i, key := range keys {
		rows[i] = members[key]
	}
	return fromRows(rows, keys)
}

// fromRows takes the keys that the rows had in an object, or nil.
func fromRows(rows []json.RawMessage, keys []string) (*Table, error) {
	if len(rows) == 0 {
		return nil, &Error{0, NoRows}
	}
	return fromObjects(func(yield func(object, error) bool) {
		for i, row := range rows {
			values := map[string]json.RawMessage{}
			var cells []json.RawMessage
			switch row[0] { // the text is valid
			case '{':
				_ = json.Unmarshal(row, &values)
			case '[':
				_ = json.Unmarshal(row, &cells)
			default:
				values["value"] = row
			}
			for j, cell := range cells {
				values[strconv.Itoa(j+1)] = cell
			}
			if keys != nil {
				values["key"], _ = json.Marshal(keys[i])
			}
			if !yield(object{i + 1, values}, nil) {
				return
			}
		}
	})
}

// plainText is a JSON value as a table shows it: a text without its quotation marks,
// nothing for null.
func plainText(value json.RawMessage) string {
	if bytes.HasPrefix(value, []byte(`"`)) {
		var text string
		_ = json.Unmarshal(value, &text) // it has been parsed once
		return text
	}
	if string(value) == "null" {
		return ""
	}
	return string(value)
}
