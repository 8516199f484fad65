package survey

import (
	"cmp"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/table"
	"github.com/dploda/dploda/internal/format/terminal"
)

// numbered matches a name up to the end of its first number. A minus counts only at the start.
var numbered = regexp.MustCompile(`^(?:(-)|(\D*?))((?:\d+(?:[.,]\d+)?|^\.\d+)(?:[eE][-+]\d+)?)`)

// numberIn returns the first number in a name, and the text before it. If there is no number, it returns the name and
// NaN.
func numberIn(name string) (prefix string, value float64) {
	m := numbered.FindStringSubmatch(name)
	if m == nil {
		return name, math.NaN()
	}
	value, _ = strconv.ParseFloat(m[1]+strings.Replace(m[3], ",", ".", 1), 64) // infinite if too large
	return m[2], value
}

func hasSignOrFraction(name string) bool {
	_, v := numberIn(name)
	return v < 0 || v > math.Trunc(v)
}

// judgeNumbers orders classes with signs or fractions by their values, and asks about labels that
// seem to be measurements.
func (p *Proposal) judgeNumbers(classes []string) {
	fractions := slices.ContainsFunc(classes, hasSignOrFraction)
	if fractions {
		p.Classes = slices.SortedStableFunc(slices.Values(classes), func(a, b string) int {
			x, v := numberIn(a)
			y, w := numberIn(b)
			return cmp.Or(table.CompareNatural(x, y), cmp.Compare(v, w))
		})
	}
	numbers := 0
	for _, name := range classes {
		if prefix, _ := numberIn(name); prefix == "" {
			numbers++
		}
	}
	spec := p.Layout.Table
	measured, remedy := measureName.MatchString(plain(spec.Label)), "--bins "+terminal.Quote(spec.Label+"=40,60")
	if p.given.Labels.Columns == nil {
		remedy = "--label " + terminal.Quote(spec.Label) + " " + remedy
	}
	if measured && numbers > 2 && numbers <= mostLevels && !p.given.Classes {
		p.Remarks = append(p.Remarks, problem.ManyNumbers.Errorf("each number in the column %q is a class of its own: %s joins them into ranges", spec.Label, remedy))
	}
	if spec.Label != "" && numbers > mostLevels && (fractions || measured) {
		p.OfClasses = problem.ManyNumbers.Errorf("the column %q of %s has %d different numbers, which look like measurements and not classes: declare the edges of a few ranges, as in %s; if they are classes, name each with --class",
			spec.Label, spec.File, numbers, remedy)
	}
}

// mostLevels is how many doses or grades a study may plausibly have.
const mostLevels = 12

var measureName = regexp.MustCompile(`^(bone|patient|anchor|gestational)?age|^alter$|^bmi$|depth|thickness|weight|height|length|size|area|volume|diameter|count$|price|score|percent|years|months|days`)
