package dataset

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/survey"
	"github.com/dploda/dploda/internal/data/table"
	"github.com/dploda/dploda/internal/format/terminal"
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
	return &collector{labels: slices.Repeat([]uint32{noUnit}, n), known: map[string]uint32{}}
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

// units returns the collected units, without the images that have none.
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

// findAlike notes the units whose names people take for an earlier one's. pair names the first places of two such.
func (c *collector) findAlike(u *Units, pair func(a, b int) string) {
	first, n, example := map[string]int{}, 0, ""
	for _, unit := range c.names {
		like := table.Fold(unit.name)
		if other, ok := first[like]; !ok {
			first[like] = unit.places[0]
		} else if n++; n == 1 {
			example = pair(other, unit.places[0])
		}
	}
	if n > 0 {
		u.split = append(u.split, problem.Problem{
			Cause: "a unit is called like an earlier one but for capitals, spaces, punctuation or zeros, " +
				survey.LessThanEpsilon,
			Evidence: fmt.Sprintf("%s, such as %s", terminal.Count(n, "name"), example),
			Remedy:   "if they are of one person, who now counts as two, spell them alike",
		})
	}
}

// pairOfFiles names two files of a roster, for findAlike.
func (r roster) pairOfFiles(a, b int) string { return "those of " + r.names[a] + " and " + r.names[b] }

// sizes returns the number of files of each unit.
func (c *collector) sizes() map[string]int {
	sizes := map[string]int{}
	for _, label := range c.labels {
		if label != noUnit {
			sizes[c.names[label].name]++
		}
	}
	return sizes
}

// checkLines notes what is odd with the names in a table of units. It quotes no text of the table.
func (c *collector) checkLines(u *Units, file string) {
	const many = 10 // images
	c.findAlike(u, func(a, b int) string { return fmt.Sprintf("on lines %d and %d of %s", a, b, file) })
	sizes, most := c.sizes(), 1
	for _, unit := range c.names {
		if n := sizes[unit.name]; n > most && missing.MatchString(unit.name) {
			most = n
			u.merged = &problem.Problem{
				Cause:    "a unit is called as programs call a missing value, so several people may count as one",
				Evidence: fmt.Sprintf("lines %d, %d and perhaps more of %s", unit.places[0], unit.places[1], file),
				Remedy:   "give each of them a name, or empty those cells and set data.unit_fallback",
				Settings: []problem.Setting{{Key: "data.unit_fallback", Value: "image"}},
				Minor:    n < many,
			}
		}
	}
}

var missing = regexp.MustCompile(`(?i)^(#?n/?a|nan|null|none|nil|missing|unknown|[-?.]+)$`)

// maxUnitName is the longest name of a unit, in bytes.
const maxUnitName = 200

// badUnitName says what is wrong with a unit's name, or returns "".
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
