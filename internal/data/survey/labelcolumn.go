package survey

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/cells"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/table"
	"github.com/dploda/dploda/internal/format/terminal"
)

// A labelColumn is one column of labels. Its methods guess, from its cells, what the owner has not declared.
type labelColumn struct {
	attributes.Column
	declared  bool
	named     bool             // the owner named it in full
	starred   bool             // it was matched by a pattern with *
	grouped   bool             // the owner has declared units
	single    bool             // its cells are declared to be no lists
	images    map[string][]int // the images, by the cleaned text of their cell
	differing []int            // the images whose rows have different values
	yes       string           // the only word in a column whose empty cells mean no
	guesses   []Guess
}

// with returns the images whose cells pass a test.
func (c *labelColumn) with(test func(cell string) bool) (images []int) {
	for cell, some := range c.images {
		if test(cell) {
			images = append(images, some...)
		}
	}
	return images
}

func (c *labelColumn) unknown(cell string) bool {
	return cells.Empty(cell) || cells.Missing(cell, c.Column) || cells.Uncertain(cell, c.Kind) && !(cell == "-1" && c.signed())
}

// signed reports whether -1 means no, as it does in a column without a 0.
func (c *labelColumn) signed() bool {
	return c.hasMinusOne() && c.with(isNo) == nil
}

// hasMinusOne reports whether the column has a -1 whose meaning the owner has not declared.
func (c *labelColumn) hasMinusOne() bool {
	return c.Uncertain == "" && c.images["-1"] != nil && !cells.Missing("-1", c.Column)
}

func isNo(word string) bool { return truth(word) == 0 }

func (c *labelColumn) known() []string {
	return slices.DeleteFunc(slices.SortedFunc(maps.Keys(c.images), table.CompareNatural), c.unknown)
}

func (c *labelColumn) flag(name, value string) string {
	flag := "--" + name + " " + terminal.Quote(c.Name+"="+value)
	if !c.named && !c.starred {
		return "--label " + terminal.Quote(c.Name) + " " + flag
	}
	return flag
}

// about adds the column's name to a problem.Kind, but only if the owner has named the column: the names in a table are
// private.
func (c *labelColumn) about(kind problem.Kind) problem.Kind {
	if c.named {
		kind.Label = c.Name
	}
	return kind
}

// leaveOut returns the advice on leaving the column out.
func (c *labelColumn) leaveOut() string {
	if c.starred {
		return "leave it out with --skip-label " + terminal.Quote(c.Name)
	}
	return "leave it out"
}

// orList returns the advice to declare a separator, if the values look like lists, and else nil.
func (c *labelColumn) orList(values []string) error {
	for _, separator := range []string{"|", ";", ",", "/"} {
		if c.Kind == attributes.Category && !c.single && 4*len(slices.DeleteFunc(slices.Clone(values), func(value string) bool { return !strings.Contains(value, separator) })) > len(values) {
			return c.about(problem.MaybeList).New("if the cells are lists, say " + c.flag("separator", separator))
		}
	}
	return nil
}

// orElse adds a further remedy to a message, unless it is nil.
func orElse(err, more error) error {
	if more == nil {
		return err
	}
	return fmt.Errorf("%w; %w", err, more)
}

// publish records a Guess: what goes into the config because these images have it. more is a further remedy, or nil.
func (c *labelColumn) publish(what string, images []int, more error) {
	remedy := orElse(c.about(problem.RareValue).New("name the values that anybody may know with "+c.flag("values", "A,B")+", which leaves the others out"), more)
	c.guesses = append(c.guesses, Guess{Column: c.Name, What: what, Remedy: remedy, Images: images})
}

// truth returns 0 for a word that means no, 1 for yes, and a negative number for other words.
func truth(word string) int16 { return attributes.Column{Kind: attributes.Binary}.Level(word) }

// mark is what people put into a column for yes, leaving the other cells empty.
var mark = regexp.MustCompile(`(?i)^[x×✓✔✗☑☒*•]$`)

// guessKind guesses whether the column is a category, binary, a list or binned. every is what the owner has declared
// for all columns; its values for yes and no apply only to the columns that have them.
func (c *labelColumn) guessKind(every attributes.Column) error {
	if c.Missing == nil {
		c.Missing = every.Missing
	}
	known := c.known()
	if c.Bins == nil {
		if err := c.guessSeparator(known); err != nil {
			return err
		}
	}
	if c.Separator == "" {
		c.flatten()
		known = c.known()
	}
	switch v := c.Values; {
	case c.Bins != nil:
		c.Kind, c.Decimal = attributes.Binned, cmp.Or(c.Decimal, every.Decimal)
	case c.Separator != "":
		c.Kind = attributes.Items
	case len(v) == 2 && truth(v[0]) == 1 && (truth(v[1]) == 0 || v[1] == "-1"):
		c.Kind, c.Values = attributes.Binary, []string{v[1], v[0]}
	case len(v) == 2 && truth(v[1]) == 1 && (truth(v[0]) == 0 || v[0] == "-1"),
		v == nil && all(known, func(cell string) bool { return truth(cell) >= 0 || cell == "-1" }):
		c.Kind = attributes.Binary
	case len(v) == 1 && isNo(cmp.Or(c.Empty, every.Empty)):
		c.Kind, c.Values = attributes.Binary, []string{"no", v[0]}
	case v == nil && all(known, func(cell string) bool { return cells.Fold(cell) == cells.Fold(known[0]) }) && c.images[""] != nil &&
		(mark.MatchString(known[0]) || isNo(cmp.Or(c.Empty, every.Empty))):
		c.Kind, c.Empty, c.yes = attributes.Binary, cmp.Or(c.Empty, every.Empty, "no"), strings.ToLower(known[0])
	default:
		c.Kind = attributes.Category
	}
	inherit := func(own *string, meaning string) {
		if t := truth(meaning); t < 0 || c.Kind == attributes.Binary || c.Kind == attributes.Items && t == 0 {
			*own = cmp.Or(*own, meaning)
		}
	}
	inherit(&c.Empty, every.Empty)
	inherit(&c.Other, every.Other)
	named := c.Uncertain != ""
	inherit(&c.Uncertain, every.Uncertain)
	return c.applyUncertain(named)
}

// applyUncertain applies --uncertain to a column that is not binary. A run reads -1 as uncertain only in binary
// columns, so here -1 is declared missing instead, or the flag is refused as having no effect.
func (c *labelColumn) applyUncertain(named bool) error {
	switch minusOne := c.images["-1"] != nil && !slices.Contains(c.Values, "-1"); {
	case c.Uncertain == "" || c.Kind == attributes.Binary:
	case minusOne && c.Uncertain == cmp.Or(c.Empty, attributes.UnknownWord) && c.Kind != attributes.Items: // missing cells mean what empty ones do
		if !cells.Missing("-1", c.Column) {
			c.Missing = append(slices.Clip(c.Missing), "-1")
		}
	case named && (minusOne || c.with(func(cell string) bool { return cells.Uncertain(cell, c.Kind) }) == nil):
		return c.about(problem.NoEffect("uncertain")).Errorf("%s has no effect, since the label is not one of yes and no: say %s for the cells that mark an unknown value", c.flag("uncertain", c.Uncertain), c.flag("missing", "A,B"))
	}
	return nil
}

// flatten takes the line breaks out of cells that are no lists.
func (c *labelColumn) flatten() {
	for _, cell := range slices.Collect(maps.Keys(c.images)) {
		if line := cells.OneLine(cell); line != cell {
			c.images[line] = append(c.images[line], c.images[cell]...)
			delete(c.images, cell)
		}
	}
}

// isClass decides whether the first label is the class, and not an attribute. named says that the owner chose this
// label, and only that there is no other.
func (c *labelColumn) isClass(named, only bool) bool {
	if c.declared || c.Kind == attributes.Items || c.Kind == attributes.Binary && c.Empty+c.Uncertain != "" {
		return false
	}
	g := Guess{Column: c.Name, What: "empty or uncertain cells", Images: c.with(c.unknown),
		Remedy: c.about(problem.RareUnknown).New("say " + c.flag("empty", attributes.UnknownWord) + " to keep these images, or name each value with --class NAME to leave them out")}
	if only && c.Empty+c.Uncertain == "" && c.Missing == nil { // -1 and unknown may well be classes
		if !named {
			return true
		}
		g.Ignored, g.Images = strayCells, c.with(func(cell string) bool { return cells.Empty(cell) && !strings.EqualFold(cell, attributes.UnknownWord) })
	}
	if c.Empty != "" && len(g.Images) > 0 { // the owner has said what empty cells mean, but not that this label has any
		g.Remedy = c.about(problem.RareUnknown).New("name the column, as in " + c.flag("empty", c.Empty))
	}
	c.guesses = append(c.guesses, g)
	return len(g.Images) <= g.Ignored
}

// emptyList stands for no item where the table has no word for it. An empty cell would be read as missing.
const emptyList = "[]"

var noItem = regexp.MustCompile(`(?i)^(none|no[-_ ]?findings?)$`)

// longName is the length in bytes above which a name is likely free text.
const longName = 40

// byValue returns the images of each value, or of each item in a column of lists.
func (c *labelColumn) byValue() map[string][]int {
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
	return images
}

// checkPublic refuses a column without declared values if its values seem to name people or places.
func (c *labelColumn) checkPublic() error {
	if c.Values != nil || c.Kind != attributes.Category && c.Kind != attributes.Items {
		return nil
	}
	values := slices.Collect(maps.Keys(c.byValue()))
	if identifies(c.Name, values, c.named) {
		return c.about(problem.Personal).Errorf("the values of labels are published, and the column %q seems to hold names of people, addresses or dates: %s, or name the values that anybody may know with %s",
			c.Name, c.leaveOut(), c.flag("values", "A,B"))
	}
	if n := len(values); c.starred && c.Kind == attributes.Category && n > mostLevels && n <= attributes.MaxIndicators && countNumbers(values) <= mostLevels && !labelName.MatchString(plain(c.Name)) {
		return c.about(problem.Personal).Errorf("the values of labels are published, and the column %q has %d different ones, which may be names: %s, or add --label %s if anybody may know them",
			c.Name, n, c.leaveOut(), terminal.Quote(c.Name))
	}
	if names := properNames(c.Name, values); c.starred && names != nil {
		return c.about(problem.Personal).Errorf("the values of labels are published, and those of the column %q, such as %q, may be names: %s, or add --label %s if anybody may know them",
			c.Name, names[0], c.leaveOut(), terminal.Quote(c.Name))
	}
	return nil
}

// guessValues takes the column's values from its cells. It refuses values that look like measurements, identifiers or
// free text. separator is the table's column separator.
func (c *labelColumn) guessValues(separator string) error {
	images := c.byValue()
	declared, values := c.Values != nil, slices.Clone(c.Values)
	if !declared {
		values = slices.SortedFunc(maps.Keys(images), table.CompareNatural)
	}
	if filled := c.with(func(cell string) bool { return cell != "" }); c.starred && filled != nil && c.Kind == attributes.Binary {
		c.guesses = append(c.guesses, Guess{Column: c.Name, What: "cells that are not empty", Remedy: c.about(problem.RareKnown).New(c.leaveOut() + ", or add --label " + terminal.Quote(c.Name)), Images: filled})
	}
	switch numbers := countNumbers(values); {
	case declared:
		c.Other = cmp.Or(c.Other, attributes.UnknownWord) // set even if there are no others, so that the config does not reveal that
	case c.Kind == attributes.Binned:
		return c.guessNotation(separator)
	case c.Kind == attributes.Binary:
		return c.guessSpelling()
	case c.Kind == attributes.Category && numbers > mostLevels && !isUnitColumn(c.Name):
		return c.about(problem.ManyNumbers).Errorf("the column %q has %d different numbers: declare the edges of a few bins, as in %s, or %s", c.Name, numbers, c.flag("bins", "40,60"), c.leaveOut())
	case isUnitColumn(c.Name), len(values) > attributes.MaxIndicators, ArePeople(values, FewOfAPerson*len(values)),
		slices.ContainsFunc(values, func(value string) bool { return len(value) > longName || imageEnding.MatchString(value) }):
		remedy := c.leaveOut()
		if !c.grouped {
			remedy += ", give it to --unit-column if it names people"
		}
		return orElse(c.about(problem.FreeText).Errorf("the values of labels are published, and the column %q seems to hold identifiers or free text: %s, or name the values that anybody may know with %s",
			c.Name, remedy, c.flag("values", "A,B")), c.orList(values))
	default:
		more := c.orList(values)
		if c.Kind == attributes.Category && numbers > 2 && 2*numbers > len(values) {
			more = c.about(problem.ManyNumbers).New("if they are measurements, say " + c.flag("bins", "40,60"))
		}
		for _, value := range values {
			c.publish(fmt.Sprintf("%q", value), images[value], more)
		}
	}
	if i := slices.IndexFunc(values, noItem.MatchString); i >= 0 && c.Kind == attributes.Items {
		c.None = values[i]
		values = slices.DeleteFunc(values, func(value string) bool { return cells.Fold(value) == cells.Fold(c.None) })
	} else if c.Kind == attributes.Items {
		c.None = emptyList
	}
	for _, meaning := range []string{c.Empty, c.Uncertain, c.Other} {
		if c.Kind == attributes.Category && meaning != "" && meaning != attributes.UnknownWord && !slices.Contains(values, meaning) {
			values = append(values, meaning)
		}
	}
	if c.Values = values; c.Kind == attributes.Category && len(values) == 1 {
		kind, more := problem.OneValue, ", or name the values that other sites of a joint run have too, with "+c.flag("values", "A,B")
		if c.images[""] != nil && !isNo(c.Empty) {
			kind, more = problem.OnlyYes, " or, if its empty cells mean no, say "+c.flag("empty", "no")
		}
		return c.about(kind).Errorf("the column %q has one value, so it tells no images apart: %s%s", c.Name, c.leaveOut(), more)
	}
	return nil
}

// guessSpelling finds how a binary column spells no and yes. It declares both, so that the config does not reveal
// whether a rare finding occurs. Of several spellings it takes the first in a fixed order, so that a single cell can
// only raise a question.
func (c *labelColumn) guessSpelling() error {
	if c.yes != "" {
		c.Values = []string{"no", c.yes}
		c.guesses = append(c.guesses, Guess{Column: c.Name, What: fmt.Sprintf("%q", c.yes), Remedy: c.about(problem.RareValue).New("say " + c.flag("values", c.yes) + " " + c.flag("empty", "no") + " if anybody may know that"),
			Images: c.with(func(cell string) bool { return strings.ToLower(cell) == c.yes })})
		return nil
	}
	if c.Values = []string{"0", "1"}; c.hasMinusOne() {
		remedy := c.about(problem.MinusOne).Errorf("say --uncertain unknown if -1 is uncertain, or %s if it means no", c.flag("values", "-1,1"))
		if !c.signed() {
			c.guesses = append(c.guesses, Guess{Column: c.Name, What: "0", Remedy: remedy, Images: c.with(isNo)})
		} else if c.with(cells.Empty) != nil {
			return fmt.Errorf("the column %q has -1 and empty cells, but no 0: %w", c.Name, remedy)
		} else {
			c.Values[0], c.guesses = "-1", append(c.guesses, Guess{Column: c.Name, What: "-1", Remedy: remedy, Images: c.images["-1"]})
			return nil
		}
	}
	title := func(word string) string { return strings.ToUpper(word[:1]) + word[1:] }
	for _, pair := range attributes.Spellings[1:] {
		for _, spell := range []func(string) string{strings.ToLower, title, strings.ToUpper} {
			no, yes := spell(pair[0]), spell(pair[1])
			if images := slices.Concat(c.images[no], c.images[yes]); len(images) > 0 {
				c.Values = []string{no, yes}
				c.publish(fmt.Sprintf("%q or %q", no, yes), images, nil)
				return nil
			}
		}
	}
	return nil
}

func (c *labelColumn) remarks() (remarks problem.Notes) {
	if c.Kind == attributes.Items && c.None == emptyList && c.Empty == "" && c.images[""] != nil {
		remarks = append(remarks, c.about(problem.EmptyItems).Errorf("the empty cells of %q are read as unknown: say %s if they mean that no item applies", c.Name, c.flag("empty", "no")))
	}
	if c.Kind != attributes.Binary {
		remarks = append(remarks, alike("value", "values", c.Values)...)
	}
	strict := c.Column
	strict.Other = ""
	parser, images := cells.NewParser(strict, table.Version), c.byValue()
	var others []string
	for _, value := range slices.SortedFunc(maps.Keys(images), table.CompareNatural) {
		if parser.Parse(value) == nil {
			others = append(others, fmt.Sprintf("%q (%s)", value, terminal.Count(len(images[value]), "image")))
		}
	}
	switch list := layout.Joined(others); {
	case others == nil:
	case c.Other == "":
		remarks = append(remarks, c.about(problem.NoSingleBin).Errorf("the column %q has cells that fit no single bin, %s: correct them, move an edge, or say %s", c.Name, list, c.flag("other", attributes.UnknownWord)))
	case c.Kind == attributes.Items:
		remarks = append(remarks, c.about(problem.OtherValues).Errorf("the column %q has undeclared items, which are left out: %s", c.Name, list))
	default:
		remarks = append(remarks, c.about(problem.OtherValues).Errorf("the column %q has undeclared values, which are read as %s: %s", c.Name, c.Other, list))
	}
	return remarks
}
