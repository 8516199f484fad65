package logs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Line is one record of a log.
type Line struct {
	Time    string // RFC 3339
	Level   string // INFO, WARN, …
	Message string
	Rest    string // what belongs to it, as key=value pairs
}

// textLine is how slog's TextHandler writes.
var textLine = regexp.MustCompile(`^time=(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\S*) level=(\S+) msg=("(?:[^"\\]|\\.)*"|\S*) ?(.*)$`)

// Parse reads a line of either format; false if it is none.
func Parse(text string) (l Line, ok bool) {
	text = strings.TrimSuffix(text, "\n")
	if strings.HasPrefix(text, "{") {
		return parseJSON(text)
	}
	m := textLine.FindStringSubmatch(text)
	if m == nil {
		return l, false
	}
	l = Line{m[1], m[2], m[3], m[4]}
	if words, err := strconv.Unquote(m[3]); err == nil {
		l.Message = words
	}
	return l, true
}

func parseJSON(text string) (l Line, ok bool) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if _, err := d.Token(); err != nil {
		return l, false
	}
	var rest []string
	for d.More() {
		key, err := d.Token()
		if err != nil {
			return l, false
		}
		var raw json.RawMessage
		if d.Decode(&raw) != nil {
			return l, false
		}
		var value string
		if json.Unmarshal(raw, &value) != nil {
			value = string(bytes.TrimSpace(raw))
		}
		switch key {
		case "time":
			l.Time = value
		case "level":
			l.Level = value
		case "msg":
			l.Message = value
		default:
			if strings.ContainsAny(value, " \"=\n") || value == "" {
				value = strconv.Quote(value)
			}
			rest = append(rest, fmt.Sprint(key, "=", value))
		}
	}
	if _, err := d.Token(); err != nil || l.Level == "" {
		return l, false
	}
	if _, err := time.Parse(time.RFC3339, l.Time); err != nil {
		return l, false
	}
	l.Rest = strings.Join(rest, " ")
	return l, true
}
