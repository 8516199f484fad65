package survey

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/cells"
	"github.com/dploda/dploda/internal/data/problem"
)

// noSeparator declares that a column's cells are single values.
const noSeparator = "none"

func isLiteral(cell string) bool { _, ok := cells.Literal(cell); return ok }

// separatorOf finds the separator of cells that list several labels, each of which also occurs alone or in other lists.
// It returns "" if there are no such cells. sure is false if they could also be numbers, or names of several words.
func separatorOf(values []string) (separator string, sure bool) {
	if slices.ContainsFunc(values, isLiteral) {
		if slices.ContainsFunc(values, func(cell string) bool { return strings.Contains(strings.Join(cells.Split(cell, ","), ""), ",") }) {
			return "|", true
		}
		return ",", true
	}
	for _, separator := range []string{"|", ";", ",", "\n", "+", " "} {
		if !slices.ContainsFunc(values, func(value string) bool { return strings.Contains(value, separator) }) {
			continue
		}
		lists, uses, alone := make([][]string, len(values)), map[string]int{}, map[string]bool{}
		for i, value := range values {
			if lists[i] = []string{cells.OneLine(value)}; strings.Contains(value, separator) {
				lists[i] = cells.Split(value, separator)
			} else {
				alone[lists[i][0]] = true
			}
			for _, part := range lists[i] {
				uses[part]++
			}
		}
		unique := func(part string) bool {
			return !alone[part] && (!strings.Contains("|\n", separator) || uses[part] == 1)
		}
		lists = slices.DeleteFunc(lists, func(parts []string) bool { return len(parts) < 2 })
		several := len(lists)
		if lists = slices.DeleteFunc(lists, func(parts []string) bool { return slices.ContainsFunc(parts, unique) }); len(lists) == 0 {
			continue
		}
		switch separator {
		case "\n": // cells.Split always splits at line breaks too
			return "|", true
		case ",":
			return separator, !all(values, isNumber)
		case " ":
			return separator, len(lists) == several && several > 2 || all(lists[0], isNumber) || strings.Contains(strings.Join(values, ""), "_")
		}
		return separator, true
	}
	return "", true
}

func all(values []string, test func(string) bool) bool {
	return !slices.ContainsFunc(values, func(value string) bool { return !test(value) })
}

// separatorOf is like the function separatorOf, but also counts the declared values, in upper or lower case, as labels
// that occur alone.
func (c *labelColumn) separatorOf(known []string) (separator string, sure bool) {
	if c.Values == nil {
		return separatorOf(known)
	}
	lower := slices.Concat(known, c.Values)
	for i, value := range lower {
		lower[i] = strings.ToLower(value)
	}
	if separator, sure = separatorOf(lower); separator != "" {
		return separator, sure
	}
	for _, separator := range []string{"|", ";"} { // each cell may also have an undeclared item
		if slices.ContainsFunc(lower[:len(known)], func(cell string) bool {
			items := cells.Split(cell, separator)
			return len(items) > 1 && slices.ContainsFunc(items, func(item string) bool { return slices.Contains(lower[len(known):], item) })
		}) {
			return separator, true
		}
	}
	return "", true
}

// guessSeparator makes the column a list if its cells say so.
func (c *labelColumn) guessSeparator(known []string) error {
	separator, sure := c.separatorOf(known)
	if !c.single && c.Values == nil {
		if err := c.refuseVectors(known, separator != "" && sure || c.Separator != ""); err != nil {
			return err
		}
	}
	switch {
	case c.single || c.Separator != "" || separator == "" || strings.Contains(strings.Join(c.Values, ""), separator):
	case !sure && c.Values == nil && separator == ",":
		return c.about(problem.CommasOrList).Errorf("the column %q may hold numbers with decimal commas, or lists: say %s for measurements, %s for lists, or %s if each number is a category",
			c.Name, c.flag("bins", "1.5,3"), c.flag("separator", ","), c.flag("separator", noSeparator))
	case !sure && c.Values == nil:
		return c.about(problem.WordsOrList).Errorf("the column %q may hold names of several words, or lists with spaces between their items: say %s for names, or %s for lists",
			c.Name, c.flag("separator", noSeparator), c.flag("separator", " "))
	default:
		c.Separator = separator
		c.publishSeparator(known)
	}
	return nil
}

// publishSeparator records, as Guesses, the cells that make the column a list: all with several items, and each without
// which separatorOf would decide otherwise.
func (c *labelColumn) publishSeparator(known []string) {
	g := Guess{Column: c.Name, What: "cells that make it a list", Remedy: c.about(problem.RareList).New("correct these cells, or say " + c.flag("separator", c.Separator) + " or " + c.flag("separator", noSeparator)),
		Images: c.with(func(cell string) bool { return isLiteral(cell) || len(cells.Split(cell, c.Separator)) > 1 })}
	c.guesses = append(c.guesses, g)
	if len(known) > attributes.MaxIndicators { // too many values for a category, whichever cell is left out
		return
	}
	for i, cell := range known {
		if other, _ := c.separatorOf(slices.Concat(known[:i], known[i+1:])); other != c.Separator {
			g.Images = c.images[cell]
			c.guesses = append(c.guesses, g)
		}
	}
}

var (
	betweenNumbers = regexp.MustCompile(`[,;| \n]+`)
	hotItem        = regexp.MustCompile(`(?i)^(-?[01]\.?0*|true|false|nan|none|null)$`)
)

// refuseVectors refuses cells of several numbers whose order matters, such as boxes or one-hot vectors. As the items of
// a list they would mean nothing.
func (c *labelColumn) refuseVectors(known []string, list bool) error {
	const notRead = "Masks and boxes are not read as labels (docs/labels.md#masks-and-boxes)"
	if slices.ContainsFunc(known, cells.Nested) {
		return c.about(problem.Vectors).Errorf("the column %q holds nested lists or objects, as masks and boxes are written, and no labels: %s. %s", c.Name, c.leaveOut(), notRead)
	}
	if c.Separator == "" && all(known, isNumber) {
		return nil
	}
	lengths, hot, fours, fractions := map[int]bool{}, true, true, false
	longest := 0
	for _, cell := range known {
		items, ok := cells.Literal(cell)
		if !ok {
			items = betweenNumbers.Split(cell, -1)
		}
		for _, item := range items {
			if !isNumber(item) && !hotItem.MatchString(item) {
				return nil
			}
			hot, fractions = hot && hotItem.MatchString(item), fractions || hasSignOrFraction(item)
		}
		if n := len(items); n > 0 {
			lengths[n], fours, longest = true, fours && n%4 == 0, max(longest, n)
		}
	}
	remedy := fmt.Sprintf("If the numbers are the names of items, list them with %s", c.flag("values", "A,B"))
	switch fixed := len(lengths) == 1; {
	case longest < 2 || longest == 2 && !list:
	case hot && (fixed || longest > 2):
		return c.about(problem.MultiHot).Errorf("the column %q holds multi-hot vectors, whose places have no names: give each place a column of 0 and 1, or list the names that apply, as in Mass|Edema", c.Name)
	case fixed || fours || fractions && list && c.Separator == "":
		return c.about(problem.Vectors).Errorf("the column %q holds vectors of numbers, such as the coordinates of boxes, and no labels: %s. %s. %s", c.Name, c.leaveOut(), notRead, remedy)
	}
	return nil
}

// guessRows deals with images that have several rows with different values. In a table of boxes, the values become the
// items of a list.
func (c *labelColumn) guessRows(boxes bool) error {
	remedy := c.flag("separator", "|")
	switch {
	case c.Kind == attributes.Items || len(c.differing) == 0:
	case c.Kind == attributes.Category && boxes && !c.single:
		c.Kind, c.Separator = attributes.Items, "|"
		c.guesses = append(c.guesses, Guess{Column: c.Name, What: "several rows of an image that make it a list", Remedy: c.about(problem.RareList).New("correct these rows, or say " + remedy), Images: c.differing})
	case len(c.differing) <= strayCells: // listing the images names these few
	case c.Kind == attributes.Category && !c.single:
		return c.about(problem.RowsDiffer).Errorf("many images have several rows, which differ in the column %q: say %s if each row is one finding of its image, or else keep one row for each image", c.Name, remedy)
	default:
		return c.about(problem.RowsDiffer).Errorf("many images have several rows, which differ in the column %q: keep one row for each image, or %s", c.Name, c.leaveOut())
	}
	return nil
}
