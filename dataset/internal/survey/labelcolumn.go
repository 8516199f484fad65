package survey

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/dataset/internal/cells"
	"github.com/dploda/dploda/dataset/internal/table"
	"github.com/dploda/dploda/internal/attributes"
	"github.com/dploda/dploda/internal/display/terminal"
)

// labelColumn completes what the owner has declared of a column from its cells.
type labelColumn struct {
	attributes.Column
	declared bool
	images   map[string][]int // by their clean cells
	guesses  []Guess
}

// with are the images whose cells pass a test.
func (c *labelColumn) with(test func(cell string) bool) (images []int) {
	for cell, some := range c.images {
		if test(cell) {
			images = append(images, some...)
		}
	}
	return images
}

func (c *labelColumn) unknown(cell string) bool {
	return cells.Empty(cell) || cells.Uncertain(cell, c.Kind) && !(cell == "-1" && c.signed())
}

// signed reports that -1 means no.
func (c *labelColumn) signed() bool {
	return c.Uncertain == "" && c.images["-1"] != nil && c.images["0"] == nil
}

func (c *labelColumn) known() []string {
	return slices.DeleteFunc(slices.SortedFunc(maps.Keys(c.images), table.CompareNatural), c.unknown)
}

func (c *labelColumn) flag(name, value string) string {
	return "--" + name + " " + terminal.Quote(c.Name+"="+value)
}

// publish notes that some images put something into the config.
func (c *labelColumn) publish(what string, images []int) {
	remedy := "name the values that anybody may know with " + c.flag("values", "A,B") + ", which leaves the others out"
	c.guesses = append(c.guesses, Guess{Column: c.Name, What: what, Remedy: remedy, Images: images})
}

// truth is 0 for no, 1 for yes, and negative for other words.
func truth(word string) int16 { return attributes.Column{Kind: attributes.Binary}.Level(word) }

// guessKind also applies what the owner has declared of all columns. Yes and no hold for the columns that have these.
func (c *labelColumn) guessKind(all attributes.Column) {
	known := c.known()
	separator := separatorOf(known)
	switch v := c.Values; {
	case c.Bins != nil:
		c.Kind = attributes.Binned
	case c.Separator != "":
		c.Kind = attributes.Items
	case separator != "" && !strings.Contains(strings.Join(v, ""), separator):
		c.Kind, c.Separator = attributes.Items, separator
		c.publishSeparator(known)
	case len(v) == 2 && truth(v[0]) == 1 && (truth(v[1]) == 0 || v[1] == "-1"):
		c.Kind, c.Values = attributes.Binary, []string{v[1], v[0]}
	case len(v) == 2 && truth(v[1]) == 1 && (truth(v[0]) == 0 || v[0] == "-1"),
		v == nil && !slices.ContainsFunc(known, func(cell string) bool { return truth(cell) < 0 && cell != "-1" }):
		c.Kind = attributes.Binary
	default:
		c.Kind = attributes.Category
	}
	inherit := func(own *string, meaning string) {
		if t := truth(meaning); t < 0 || c.Kind == attributes.Binary || c.Kind == attributes.Items && t == 0 {
			*own = cmp.Or(*own, meaning)
		}
	}
	inherit(&c.Empty, all.Empty)
	inherit(&c.Uncertain, all.Uncertain)
	inherit(&c.Other, all.Other)
}

// publishSeparator notes the cells that make the column a list: those with several items, and any that it cannot do without.
func (c *labelColumn) publishSeparator(known []string) {
	g := Guess{Column: c.Name, What: "cells that make it a list", Remedy: "correct these cells, or say " + c.flag("separator", c.Separator),
		Images: c.with(func(cell string) bool { return strings.Contains(cell, c.Separator) })}
	c.guesses = append(c.guesses, g)
	if len(known) > attributes.MaxIndicators { // it is no category either way
		return
	}
	for i, cell := range known {
		if g.Images = c.images[cell]; separatorOf(slices.Concat(known[:i], known[i+1:])) != c.Separator {
			c.guesses = append(c.guesses, g)
		}
	}
}

// isClass decides that of the first label, which the owner may have named, and which may be the only one.
func (c *labelColumn) isClass(named, only bool) bool {
	if c.declared || c.Kind == attributes.Items || c.Kind == attributes.Binary && c.Empty+c.Uncertain != "" {
		return false
	}
	g := Guess{Column: c.Name, What: "empty or uncertain cells", Images: c.with(c.unknown),
		Remedy: "say " + c.flag("empty", attributes.UnknownWord) + " to keep these images, or name each value with --class NAME to leave them out"}
	if only && c.Empty+c.Uncertain == "" { // -1 and unknown may well be classes
		if !named {
			return true
		}
		g.Ignored, g.Images = strayCells, c.with(func(cell string) bool { return cells.Empty(cell) && !strings.EqualFold(cell, attributes.UnknownWord) })
	}
	c.guesses = append(c.guesses, g)
	return len(g.Images) <= g.Ignored
}

var noItem = regexp.MustCompile(`(?i)^(none|no[-_ ]?findings?)$`)

// longName is the length in bytes above which a name is likely free text.
const longName = 40

// guessValues refuses those that look like measurements, identifiers or free text.
func (c *labelColumn) guessValues() error {
	images := map[string][]int{}
	for _, cell := range c.known() {
		values := []string{cell}
		if c.Kind == attributes.Items && !noItem.MatchString(cell) {
			values = cells.Split(cell, c.Separator)
		}
		for _, value := range values {
			images[value] = append(images[value], c.images[cell]...)
		}
	}
	declared, values := c.Values != nil, slices.Clone(c.Values)
	if !declared {
		values = slices.SortedFunc(maps.Keys(images), table.CompareNatural)
	}
	numbers := slices.DeleteFunc(slices.Clone(values), func(value string) bool { _, ok := cells.Number(value); return !ok })
	switch {
	case declared:
		c.Other = cmp.Or(c.Other, attributes.UnknownWord) // whether or not there are others
	case c.Kind == attributes.Binned:
		return nil
	case c.Kind == attributes.Binary:
		return c.guessSpelling()
	case c.Kind == attributes.Category && len(numbers) > mostLevels && !isUnitColumn(c.Name):
		return fmt.Errorf("the column %q has %d different numbers: declare the edges of a few bins, as in %s", c.Name, len(numbers), c.flag("bins", "40,60"))
	case isUnitColumn(c.Name), len(values) > attributes.MaxIndicators, ArePeople(values, FewOfAPerson*len(values)),
		slices.ContainsFunc(values, func(value string) bool { return len(value) > longName }):
		return fmt.Errorf("the values of labels are published, and the column %q seems to hold identifiers or free text: leave it out, give it to --unit-column if it names people, or name the values that anybody may know with %s",
			c.Name, c.flag("values", "A,B"))
	default:
		for _, value := range values {
			c.publish(fmt.Sprintf("%q", value), images[value])
		}
	}
	if i := slices.IndexFunc(values, noItem.MatchString); i >= 0 && c.Kind == attributes.Items {
		c.None = values[i]
		values = slices.Delete(values, i, i+1)
	}
	for _, meaning := range []string{c.Empty, c.Uncertain, c.Other} {
		if c.Kind == attributes.Category && meaning != "" && meaning != attributes.UnknownWord && !slices.Contains(values, meaning) {
			values = append(values, meaning)
		}
	}
	c.Values = values
	return nil
}

// guessSpelling declares both no and yes, so that the config does not tell whether a rare finding occurs.
func (c *labelColumn) guessSpelling() error {
	if c.Values = []string{"0", "1"}; c.images["-1"] != nil && c.Uncertain == "" {
		remedy := fmt.Sprintf("say --uncertain unknown if -1 is uncertain, or %s if it means no", c.flag("values", "-1,1"))
		if c.signed() {
			if c.Values[0] = "-1"; c.with(cells.Empty) != nil {
				return fmt.Errorf("the column %q has -1 and empty cells, but no 0: %s", c.Name, remedy)
			}
		}
		c.guesses = append(c.guesses, Guess{Column: c.Name, What: c.Values[0], Remedy: remedy, Images: c.images[c.Values[0]]})
		return nil
	}
	title := func(word string) string { return strings.ToUpper(word[:1]) + word[1:] }
	for _, pair := range attributes.Spellings[1:] {
		for _, spell := range []func(string) string{strings.ToLower, title, strings.ToUpper} {
			no, yes := spell(pair[0]), spell(pair[1])
			if images := slices.Concat(c.images[no], c.images[yes]); len(images) > 0 {
				c.Values = []string{no, yes}
				c.publish(fmt.Sprintf("%q or %q", no, yes), images)
				return nil
			}
		}
	}
	return nil
}

func (c *labelColumn) remarks() (all []string) {
	if c.Kind == attributes.Items && c.None+c.Empty == "" && c.images[""] != nil {
		all = append(all, fmt.Sprintf("the empty cells of %q are read as unknown: say %s if they mean that no item applies", c.Name, c.flag("empty", "no")))
	}
	if c.Kind != attributes.Binary {
		all = append(all, alike("value", "values", c.Values)...)
	}
	return all
}
