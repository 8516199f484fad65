package cells

import (
	"encoding/json"
	"regexp"
	"strings"
)

// Split returns the items of a clean cell. A Literal needs no separator, and neither do items on lines of their own.
func Split(cell, separator string) []string {
	if items, ok := Literal(cell); ok {
		return items
	}
	if !strings.Contains(cell, separator) {
		separator = "\n"
	}
	var items []string
	for item := range strings.SplitSeq(cell, separator) {
		items = appendItem(items, item)
	}
	return items
}

func appendItem(items []string, item string) []string {
	if item = OneLine(Clean(strings.Trim(item, " \n'\""))); item != "" {
		items = append(items, item)
	}
	return items
}

var (
	numpyArray  = regexp.MustCompile(`(?s)^(?:array|tensor|list|frozenset)\((.*?)(?:,\s*dtype=[^()]*)?\)$`)
	numpyScalar = regexp.MustCompile(`np\.\w+\(('[^']*'|"[^"]*"|[^()]*)\)`)
	brackets    = regexp.MustCompile(`(?s)^(?:\[(.*)\]|\{(.*)\}|c\((.*)\)|\((.*,.*|)\)|set\(\)|character\(0\))$`)
	quotedItem  = regexp.MustCompile(`(?s)^(?:'((?:[^'\\]|\\.)*)'|"((?:[^"\\]|\\.)*)")`)
	onlyNumbers = regexp.MustCompile(`^(\s*([-+]?[\d.][\d.eE+-]*|True|False|nan))+\s*$`)
	nested      = regexp.MustCompile(`(?s)^(\{\s*["'][^"']*["']\s*:|[\[({]\s*(array\()?[\[({])`)
)

// Literal reads a list as Python, numpy, R, JSON or PostgreSQL print one.
func Literal(cell string) (items []string, ok bool) {
	if !strings.HasSuffix(cell, "]") && !strings.HasSuffix(cell, ")") && !strings.HasSuffix(cell, "}") {
		return nil, false
	}
	m := brackets.FindStringSubmatch(numpyArray.ReplaceAllString(numpyScalar.ReplaceAllString(cell, "$1"), "$1"))
	if m == nil {
		return nil, false
	}
	rest, separators := strings.Join(m[1:], ""), ",;|"
	if onlyNumbers.MatchString(rest) {
		separators = " \n"
	}
	for rest = strings.TrimLeft(rest, " \n"); rest != ""; rest = strings.TrimLeft(rest, " \n,;|") {
		var item string
		if q := quotedItem.FindStringSubmatch(rest); q != nil {
			if json.Unmarshal([]byte(q[0]), &item) != nil {
				item = strings.NewReplacer(`\'`, "'", `\\`, `\`).Replace(q[1] + q[2])
			}
			rest = rest[len(q[0]):]
		} else if i := strings.IndexAny(rest, separators); i >= 0 {
			item, rest = rest[:i], rest[i:]
		} else {
			item, rest = rest, ""
		}
		items = appendItem(items, item)
	}
	return items, true
}

// Nested reports whether a cell is a list of lists or of objects, or an object.
func Nested(cell string) bool { return nested.MatchString(cell) }
