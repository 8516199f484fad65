// Package cells reads the attributes in a table's cells. Each is a function of its own cell and of the declaration.
package cells

import (
	"math"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"

	"github.com/dploda/dploda/dataset/internal/table"
	"github.com/dploda/dploda/internal/attributes"
)

// Clean is table.ClassName, also for negative numbers.
func Clean(cell string) string { return negative.ReplaceAllString(table.ClassName(cell), "$1") }

var negative = regexp.MustCompile(`^(-\d+)\.0+$`)

// Empty reports whether a clean cell is missing. In clinical tables nil is a value: there is none of the thing.
func Empty(cell string) bool {
	return cell == "" || table.Missing(cell) && !strings.EqualFold(cell, "nil") || strings.EqualFold(cell, attributes.UnknownWord)
}

// Uncertain reports whether a clean cell says so, in a column of a kind.
func Uncertain(cell string, kind attributes.Kind) bool {
	return strings.EqualFold(cell, "uncertain") || kind == attributes.Binary && cell == "-1"
}

// Split returns the items of a list, which may be written as Python or JSON write one.
func Split(cell, separator string) (items []string) {
	for item := range strings.SplitSeq(cell, separator) {
		if item = Clean(strings.Trim(item, ` []'"`)); item != "" {
			items = append(items, item)
		}
	}
	return items
}

var (
	dicomAge     = regexp.MustCompile(`^\d{3}[DWMY]$`)
	perYear      = map[byte]float64{'D': 365.25, 'W': 365.25 / 7, 'M': 12, 'Y': 1}
	decimalComma = regexp.MustCompile(`^(-?\d+),(\d\d?|\d{4,})$`) // 1,000 may be a thousand
)

// Number reads a finite number, or a DICOM age such as 058Y in years.
func Number(cell string) (float64, bool) {
	divisor := 1.0
	if dicomAge.MatchString(cell) {
		cell, divisor = cell[:3], perYear[cell[3]]
	}
	x, err := strconv.ParseFloat(decimalComma.ReplaceAllString(cell, "$1.$2"), 64)
	return x / divisor, err == nil && !math.IsNaN(x) && !math.IsInf(x, 0)
}

// A Parser reads the cells of one column.
type Parser struct {
	attributes.Column
	parsed map[string]attributes.Row
}

// NewParser takes a declaration that has passed its check.
func NewParser(c attributes.Column) Parser {
	c.Values, c.None = slices.Clone(c.Values), Clean(c.None)
	for i, value := range c.Values {
		c.Values[i] = Clean(value)
	}
	return Parser{c, map[string]attributes.Row{}}
}

// Parse returns the attributes in a cell, or nil if the declaration does not cover it. The caller must not change them.
func (p Parser) Parse(cell string) attributes.Row {
	row, ok := p.parsed[cell]
	if !ok {
		row = p.parse(Clean(cell))
		p.parsed[cell] = row
	}
	return row
}

// Fill gives one level to all attributes of the column.
func (p Parser) Fill(level int16) attributes.Row {
	if p.Kind == attributes.Items {
		return slices.Repeat(attributes.Row{level}, len(p.Values))
	}
	return attributes.Row{level}
}

func (p Parser) parse(cell string) attributes.Row {
	list := p.Kind == attributes.Items
	x, numeric := Number(cell)
	switch {
	case list && cell != "" && cell == p.None:
		return p.Fill(0)
	case list && slices.Contains(p.Values, cell):
		return p.items(cell)
	case !list && p.Level(cell) != attributes.Unknown:
		return p.Fill(p.Level(cell))
	case Empty(cell):
		return p.Fill(p.Level(Clean(p.Empty)))
	case Uncertain(cell, p.Kind):
		return p.Fill(p.Level(Clean(p.Uncertain)))
	case list:
		return p.items(cell)
	case p.Kind == attributes.Binned && numeric:
		return p.Fill(int16(sort.Search(len(p.Bins), func(i int) bool { return x < p.Bins[i] })))
	case p.Other != "":
		return p.Fill(p.Level(Clean(p.Other)))
	}
	return nil
}

// items skips undeclared ones if Other is given, since they say nothing of the rest.
func (p Parser) items(cell string) attributes.Row {
	row := p.Fill(0)
	for _, item := range Split(cell, p.Separator) {
		if i := slices.Index(p.Values, item); i >= 0 {
			row[i] = 1
		} else if item != p.None && p.Other == "" {
			return nil
		}
	}
	return row
}
