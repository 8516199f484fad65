package survey

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/cells"
	"github.com/dploda/dploda/internal/data/problem"
)

// isNumber holds for a number without a symbol, in any notation.
func isNumber(cell string) bool {
	_, ok := cells.Notation{Decimal: "."}.Number(cell)
	return ok
}

// countNumbers counts the numbers among some values. If they have different symbols, such as % and $, it counts those
// with the commonest.
func countNumbers(values []string) (most int) {
	counts := map[string]int{}
	for _, value := range values {
		if digits, symbol := cells.CutSymbol(value); digits != "" {
			counts[symbol]++
			most = max(most, counts[symbol])
		}
	}
	return most
}

// guessNotation finds how a binned column writes its numbers. separator is the table's column separator.
func (c *labelColumn) guessNotation(separator string) error {
	symbols, decimals := map[string][]int{}, map[string][]int{}
	var commas []int // the images of cells such as 1,250, where the comma can be read both ways
	for _, cell := range c.known() {
		low, high, _ := cells.Ends(cell)
		number, images := cmp.Or(high, low), c.images[cell]
		digits, symbol := cells.CutSymbol(number)
		if isNumber(number) {
			symbol = "" // of a DICOM age
		}
		if digits != "" {
			symbol = strings.ToLower(symbol)
			symbols[symbol] = append(symbols[symbol], images...)
		}
		signs := cells.Decimals(number)
		if decimals[signs] = append(decimals[signs], images...); signs == ".," && strings.Contains(digits, ",") {
			commas = append(commas, images...)
		}
	}
	for _, symbol := range slices.Sorted(maps.Keys(symbols)) {
		if len(symbols[symbol]) > len(symbols[c.Symbol]) {
			c.Symbol = symbol
		}
	}
	if c.Symbol != "" {
		c.guesses = append(c.guesses, Guess{Column: c.Name, What: fmt.Sprintf("%q", c.Symbol), Remedy: c.about(problem.RareSymbol).New("write bare numbers"), Images: symbols[c.Symbol]})
	}
	if err := c.guessDecimal(decimals, commas, separator); err != nil {
		return err
	}
	return cmp.Or(c.checkPercentages(), c.checkCodes())
}

// guessDecimal declares the decimal sign where some cells, such as 1,250, depend on it.
func (c *labelColumn) guessDecimal(images map[string][]int, commas []int, separator string) error {
	point, comma, both := images["."], images[","], images[".,"]
	remedy := c.about(problem.UnclearDecimal).Errorf("say %s if 1,250 is a little more than one, or %s if it is over a thousand", c.flag("decimal", ","), c.flag("decimal", "."))
	var evidence []int
	switch {
	case c.Decimal != "" || both == nil:
		return nil
	case point != nil && comma != nil, point == nil && comma == nil && separator == ";":
		return fmt.Errorf("the column %q has numbers in which a comma or a point may be the decimal sign, or mark thousands: %w", c.Name, remedy)
	case comma != nil:
		c.Decimal, evidence = ",", comma
	case commas == nil:
		return nil
	default:
		c.Decimal, evidence = ".", commas
	}
	for _, images := range [][]int{both, evidence} {
		c.guesses = append(c.guesses, Guess{Column: c.Name, What: "cells that decide its decimal sign", Remedy: remedy, Images: images})
	}
	return nil
}

// numbers returns the number in each of the column's known cells that has one.
func (c *labelColumn) numbers() map[string]float64 {
	found := map[string]float64{}
	for _, cell := range c.known() {
		if x, ok := (cells.Notation{Decimal: c.Decimal, Symbol: c.Symbol}).Number(cell); ok {
			found[cell] = x
		}
	}
	return found
}

func (c *labelColumn) checkPercentages() error {
	if c.Symbol != "%" {
		return nil
	}
	last, above, numbers := c.Bins[len(c.Bins)-1], 0, c.numbers()
	for cell, x := range numbers {
		if x > 0 && x <= 1 && !strings.Contains(cell, "%") {
			return c.about(problem.MixedPercentages).Errorf("the column %q has percentages beside bare fractions: write all of them one way", c.Name)
		}
		if x > 1 {
			above++
		}
	}
	if last < 1 && 2*above > len(numbers) {
		return c.about(problem.PercentEdges).Errorf("the column %q holds percentages, so its edges are in percent too: write 50 for a half", c.Name)
	}
	return nil
}

// missingCode matches the numbers that statistics programs and registries put into a cell without a value.
var missingCode = regexp.MustCompile(`^(-[1-9]|-?(9+[789]|8{3,}|7{3,})(\.9+)?|-1000*)$`)

// checkCodes asks about numbers that seem to stand for missing values. They would join the outermost bins.
func (c *labelColumn) checkCodes() error {
	var codes []string
	numbers, least, most := c.numbers(), math.Inf(1), 0.0
	for cell, x := range numbers {
		if missingCode.MatchString(cell) {
			codes = append(codes, cell)
		} else {
			least, most = min(least, x), max(most, math.Abs(x))
		}
	}
	codes = slices.DeleteFunc(codes, func(cell string) bool {
		x := numbers[cell]
		negative := x < 0 && least >= 0 && c.Bins[0] > 0
		return !negative && math.Abs(x) <= 3*max(most, math.Abs(c.Bins[0]), c.Bins[len(c.Bins)-1], 10)
	})
	if slices.Sort(codes); slices.ContainsFunc(c.Missing, cells.Empty) || len(codes) == 0 {
		return nil
	}
	declare := func(more ...string) string {
		return c.flag("missing", strings.Join(slices.Concat(c.Missing, more), ","))
	}
	return c.about(problem.MissingCode).Errorf("the column %q has %s, unlike its other numbers: say %s if that marks a missing value, or %s if it is a measurement",
		c.Name, strings.Join(codes, " and "), declare(codes...), declare("NA"))
}
