package draft

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
)

// Settings that are read off the images become public without noise. So each unit has one vote,
// however many images it has, and where a few units decide a setting the owner must declare it.

const (
	majority  = 0.5
	nearlyAll = 0.95
	maxFew    = 4  // units: fewer than five is the usual rule for suppressing small cells
	longClass = 40 // bytes: longer names are likely free text
)

// few is how many units must not decide a setting: up to maxFew, less than a tenth of all, and at least one.
func (d *draft) few() int { return min(max((len(d.units)-1)/10, 1), maxFew) }

// tally divides each unit's vote among its images, and sums the votes by key.
func tally[K comparable](units [][]dataset.Traits, key func(dataset.Traits) K) map[K]float64 {
	votes := map[K]float64{}
	for _, images := range units {
		for _, t := range images {
			votes[key(t)] += 1 / float64(len(images))
		}
	}
	return votes
}

// vote reports whether more than a share of the units have a trait. If removing a few units could
// change the answer, it notes the question for the owner.
func (d *draft) vote(share float64, has func(dataset.Traits) bool, question error) bool {
	const rounding = 1e-6
	votes, few := tally(d.units, has), float64(d.few())
	passes := func(yes, no float64) bool { return yes > share*(yes+no)+rounding }
	yes, no := votes[true], votes[false]
	if yes > 0 && no > 0 && passes(max(yes-few, 0), no) != passes(yes, max(no-few, 0)) {
		d.undecided = append(d.undecided, question)
	}
	return passes(yes, no)
}

// unitsOfClasses counts the units that have an image of each class.
func (d *draft) unitsOfClasses() []int {
	counts := make([]int, len(d.found.Classes))
	for unit := range d.units {
		for class := range tally(d.units[unit:unit+1], func(t dataset.Traits) int { return t.Class }) {
			counts[class]++
		}
	}
	return counts
}

// askOfClasses returns a question about class names that may identify people, or nil.
func (d *draft) askOfClasses() error {
	if d.Known.Classes != nil || d.skips(config.CheckUnitNames) && d.unitsAreClasses() {
		return nil
	}
	if d.unitsAreClasses() {
		example := ", for example with --paths 'CLASS/*/*' --unit-folder 1"
		if d.found.Table.File != "" || d.Known.Paths == "CLASS/*/*" {
			example = ""
		}
		return problem.UnitClasses.Errorf("most classes, such as %q, hold a single unit, so their names would publish who the units are. Take the classes from another folder or column%s. "+
			"If anybody may know the names, declare each with --class NAME, or all with --skip-checks %s", d.found.Classes[0], example, config.CheckUnitNames)
	}
	few := d.few()
	if d.found.Words { // typed labels are more likely to be about one person than folders are
		few = maxFew
	}
	var odd []string
	for class, n := range d.unitsOfClasses() {
		if name := d.found.Classes[class]; !d.isEarlierClass(name) && (n > 0 && n <= few || d.found.Words && len(name) > longClass) {
			odd = append(odd, fmt.Sprintf("%q (%s)", name, terminal.Count(n, d.unitName())))
		}
	}
	if odd == nil {
		return nil
	}
	if len(odd) > maxListed {
		odd = append(odd[:maxListed], fmt.Sprintf("and %d more", len(odd)-maxListed))
	}
	question := problem.RareClass.Errorf("the names of classes are published, and these are rare or long, so they may tell of one person: %s. Name each class that anybody may know with --class NAME. "+
		"Relabel the images of the others or move them away; where a table or data.paths labels them, data.unusable: leave_out skips them", strings.Join(odd, ", "))
	if numbers := slices.DeleteFunc(slices.Clone(d.found.Classes), notNumeric); d.found.Table.Label != "" && len(numbers) > 2 && 2*len(numbers) > len(d.found.Classes) {
		return problem.ManyNumbers.Errorf("%w. If they are measurements, such as ages, declare the edges of a few ranges with --bins %s", question, terminal.Quote(d.found.Table.Label+"=40,60"))
	}
	return question
}

func notNumeric(name string) bool { return strings.IndexAny(name, "-0123456789") != 0 }
