// Package cells reads the attributes in a table's cells. Each is a function of its own cell and of the declaration.
package cells

import (
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/table"
)

// Clean is table.ClassName, also for negative numbers. It keeps the line breaks within a cell.
func Clean(cell string) string {
	var lines []string
	for line := range strings.FieldsFuncSeq(cell, func(r rune) bool { return r == '\n' || r == '\r' }) {
		if line = shortest(cleanLine(line)); line != "" {
			lines = append(lines, line)
		}
	}
	return strings.Join(lines, "\n")
}

func cleanLine(cell string) string { return negative.ReplaceAllString(table.ClassName(cell), "$1") }

var negative = regexp.MustCompile(`^(-\d+)\.0+$`)

// OneLine is a clean cell as a single value.
func OneLine(cell string) string { return strings.ReplaceAll(cell, "\n", " ") }

// Fold is equal for values that differ only in capitals, and in what stands between their words. Signs count, as in ER+ and ER-.
func Fold(value string) string {
	return betweenWords.ReplaceAllString(strings.ToLower(strings.Join(strings.Fields(value), " ")), "$1 $2")
}

var betweenWords = regexp.MustCompile(`(\pL)[-_]([\pL\d])`)

// Empty reports whether a clean cell is missing. In clinical tables nil is a value: there is none of the thing.
func Empty(cell string) bool {
	return cell == "" || table.Missing(cell) && !strings.EqualFold(cell, "nil") || strings.EqualFold(cell, attributes.UnknownWord)
}

// Missing reports whether a clean cell is one that a column declares to be as good as empty.
func Missing(cell string, c attributes.Column) bool {
	return slices.ContainsFunc(c.Missing, func(mark string) bool { return strings.EqualFold(Clean(mark), cell) })
}

// Uncertain reports whether a clean cell says so, in a column of a kind.
func Uncertain(cell string, kind attributes.Kind) bool {
	return strings.EqualFold(cell, "uncertain") || kind == attributes.Binary && cell == "-1"
}

// A Parser reads the cells of one column.
type Parser struct {
	attributes.Column
	version int
	folded  []string // of Values
	parsed  map[string]attributes.Row
}

// NewParser takes a declaration that has passed its check, and data.table.version.
func NewParser(c attributes.Column, version int) Parser {
	p := Parser{Column: c, version: version, parsed: map[string]attributes.Row{}}
	p.Values, p.None = nil, cleanLine(c.None)
	for _, value := range c.Values {
		value = cleanLine(value)
		p.Values, p.folded = append(p.Values, value), append(p.folded, Fold(shortest(value)))
	}
	return p
}

// Parse returns the attributes in a cell, or nil if the declaration does not cover it. The caller must not change them.
func (p Parser) Parse(cell string) attributes.Row {
	row, ok := p.parsed[cell]
	if ok {
		return row
	}
	if p.version < table.Version {
		row = p.parseFirst(cleanLine(cell))
	} else {
		row = p.parse(Clean(cell))
	}
	p.parsed[cell] = row
	return row
}

// Fill gives one level to all attributes of the column.
func (p Parser) Fill(level int16) attributes.Row {
	if p.Kind == attributes.Items {
		return slices.Repeat(attributes.Row{level}, len(p.Values))
	}
	return attributes.Row{level}
}

func (p Parser) meaning(word string) attributes.Row { return p.Fill(p.Level(cleanLine(word))) }

func (p Parser) other() attributes.Row {
	if p.Other == "" {
		return nil
	}
	return p.meaning(p.Other)
}

// Index finds a value among the declared ones: as it is, or else as the only one that it folds to.
func (p Parser) Index(value string) int {
	if i := slices.Index(p.Values, value); i >= 0 {
		return i
	}
	if i := slices.Index(p.folded, Fold(value)); i >= 0 && !slices.Contains(p.folded[i+1:], p.folded[i]) {
		return i
	}
	return -1
}

func (p Parser) parse(cell string) attributes.Row {
	list, value := p.Kind == attributes.Items, OneLine(cell)
	switch {
	case Missing(value, p.Column):
		return p.meaning(p.Empty)
	case list && value != "" && Fold(value) == Fold(p.None):
		return p.Fill(0)
	case list && p.Index(value) >= 0:
		return p.items([]string{value})
	case !list && p.Level(value) != attributes.Unknown:
		return p.Fill(p.Level(value))
	case Empty(value):
		return p.meaning(p.Empty)
	case Uncertain(value, p.Kind):
		return p.meaning(p.Uncertain)
	case list:
		return p.items(Split(cell, p.Separator))
	case p.Index(value) >= 0:
		return p.Fill(int16(p.Index(value)))
	case p.Kind == attributes.Binned:
		if bin, ok := (Notation{p.Decimal, p.Symbol}).bin(value, p.Bins); ok {
			return p.Fill(int16(bin))
		}
	}
	return p.other()
}

// items skips undeclared ones if Other is given, since they say nothing of the rest.
func (p Parser) items(items []string) attributes.Row {
	row := p.Fill(0)
	for _, item := range items {
		if i := p.Index(item); i >= 0 {
			row[i] = 1
		} else if Fold(item) != Fold(p.None) && p.Other == "" {
			return nil
		}
	}
	return row
}
