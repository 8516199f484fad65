package cells

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/data/attributes"
)

// This file reads the cells of a table without data.table.version. Stored runs depend on it: do not correct it.

func (p Parser) parseFirst(cell string) attributes.Row {
	list := p.Kind == attributes.Items
	x, numeric := firstNumber(cell)
	switch {
	case list && cell != "" && cell == p.None:
		return p.Fill(0)
	case list && slices.Contains(p.Values, cell):
		return p.firstItems(cell)
	case !list && p.Level(cell) != attributes.Unknown:
		return p.Fill(p.Level(cell))
	case Empty(cell):
		return p.meaning(p.Empty)
	case Uncertain(cell, p.Kind):
		return p.meaning(p.Uncertain)
	case list:
		return p.firstItems(cell)
	case p.Kind == attributes.Binned && numeric:
		return p.Fill(int16(binOf(x, p.Bins)))
	}
	return p.other()
}

func (p Parser) firstItems(cell string) attributes.Row {
	row := p.Fill(0)
	for item := range strings.SplitSeq(cell, p.Separator) {
		item = cleanLine(strings.Trim(item, ` []'"`))
		if i := slices.Index(p.Values, item); i >= 0 {
			row[i] = 1
		} else if item != "" && item != p.None && p.Other == "" {
			return nil
		}
	}
	return row
}

var decimalComma = regexp.MustCompile(`^(-?\d+),(\d\d?|\d{4,})$`)

func firstNumber(cell string) (float64, bool) {
	divisor := 1.0
	if dicomAge.MatchString(cell) {
		cell, divisor = cell[:3], perYear[cell[3]]
	}
	x, err := strconv.ParseFloat(decimalComma.ReplaceAllString(cell, "$1.$2"), 64)
	return x / divisor, err == nil && !math.IsNaN(x) && !math.IsInf(x, 0)
}
