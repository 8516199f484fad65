package dataset

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/dploda/dploda/internal/data/table"
	"github.com/dploda/dploda/internal/display/terminal"
)

// collector gathers the units of images by their names.
type collector struct {
	labels []uint32 // the unit of each image
	known  map[string]uint32
	names  []namedUnit
	given  int // how many images have a unit
}

// namedUnit is a unit and the first two places that name it: lines of a file, or images.
type namedUnit struct {
	name   string
	places []int
}

const noUnit = ^uint32(0)

func newCollector(n int) *collector {
	c := &collector{labels: make([]uint32, n), known: map[string]uint32{}}
	for i := range n {
		c.labels[i] = noUnit
	}
	return c
}

// add gives an image the unit of a name. It returns false if the image has another one.
func (c *collector) add(image, place int, name string) bool {
	label, ok := c.known[name]
	if c.labels[image] != noUnit {
		return ok && c.labels[image] == label
	}
	c.given++
	if !ok {
		label = uint32(len(c.names))
		c.known[name] = label
		c.names = append(c.names, namedUnit{name: name})
	}
	if unit := &c.names[label]; len(unit.places) < 2 {
		unit.places = append(unit.places, place)
	}
	c.labels[image] = label
	return true
}

// units are those of the images that have one.
func (c *collector) units() *Units {
	without := func(label uint32) bool { return label == noUnit }
	u := Grouped(slices.DeleteFunc(slices.Clone(c.labels), without))
	u.nameOf = func(file int) string {
		if without(c.labels[file]) {
			return ""
		}
		return c.names[c.labels[file]].name
	}
	u.declared = true
	return u
}

// alike counts the units whose names people take for an earlier one's, and gives the first
// places of one such pair.
func (c *collector) alike() (n int, example [2]int) {
	first := map[string]int{}
	for _, unit := range c.names {
		like := table.Fold(unit.name)
		if other, ok := first[like]; !ok {
			first[like] = unit.places[0]
		} else if n++; n == 1 {
			example = [2]int{other, unit.places[0]}
		}
	}
	return n, example
}

const asTwo = "if they are of one person, who now counts as two, spell them alike"

// remarksOfLines are what the owner of a table of units should look at. They hold no text of it.
func (c *collector) remarksOfLines(file string) (all []string) {
	if n, at := c.alike(); n > 0 {
		all = append(all, fmt.Sprintf("%s has %s like an earlier one but for capitals, spaces, punctuation or zeros, such as on lines %d and %d: %s",
			file, terminal.Count(n, "name"), at[0], at[1], asTwo))
	}
	for _, unit := range c.names {
		if len(unit.places) > 1 && missing.MatchString(unit.name) {
			all = append(all, fmt.Sprintf("the unit of lines %d, %d and perhaps more of %s is called as programs call a missing value: "+
				"if these images are of several people, who now count as one, give each of them a name", unit.places[0], unit.places[1], file))
		}
	}
	return all
}

var missing = regexp.MustCompile(`(?i)^(#?n/?a|nan|null|none|nil|missing|unknown|[-?.]+)$`)

// maxUnitName is the longest name of a unit, in bytes.
const maxUnitName = 200

// badUnitName is what is wrong with a unit's name.
func badUnitName(name string) string {
	switch {
	case name == "":
		return unitsNoName
	case len(name) > maxUnitName:
		return unitsLongName
	case !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl):
		return unitsNoText
	}
	return ""
}
