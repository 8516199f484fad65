package preflight

import (
	"cmp"
	"fmt"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/survey"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
)

// people finds signs that one person lies in several units, and is protected less than ε says.
func (d Data) people() problem.List {
	opened, ok := d.Images.(*dataset.Opened)
	if !ok {
		return nil
	}
	persons := d.Config.Protects == config.ProtectsPerson
	found := opened.People(d.Units, persons)
	for i, p := range found {
		if persons && !p.Minor {
			found[i].Evidence += "; this contradicts data.protects: person"
		}
	}
	return found
}

// strangers finds a unit that seems to join unrelated people, whose images then count as one.
func (d Data) strangers() *problem.Problem { return d.Units.Merged() }

// manyUnitsOfAnImage is the number of units with one image from which a run is refused.
const manyUnitsOfAnImage = 4

// manyCopies reports whether copies that count on their own refuse a run: at least 10, and 1 in 500. A few stray pairs
// are in most collections, and get a remark.
func manyCopies(copies, images int) bool { return copies >= 10 && 500*copies >= images }

// ManyLeftOut reports whether leaving some of the images out would waste the budget: at least 10, and 1 in 20.
func ManyLeftOut(n, images int) bool { return n >= 10 && 20*n >= images }

// equalCopies finds images that lie in several units: these are protected less than ε says.
func (d Data) equalCopies() *problem.Problem {
	c := d.copies
	if !d.areTooMany(c) {
		return nil
	}
	p := &problem.Problem{
		Cause: "images are there more than once, pixel for pixel, and ε holds for each copy on its own",
		Evidence: fmt.Sprintf("%s equal to an earlier one, such as %s; one lies in %d units",
			terminal.Count(c.Equal.Count, "image"), c.Equal.First, c.MostUnits),
		Remedy:   "remove those that are nobody's, such as test cards, or make their units one with data.units",
		Settings: problem.Keys("data.units"),
	}
	if d.Config.Copies != "" {
		return p
	}
	once := d
	once.Units = d.Units.WithoutCopies(d.Images)
	if contradiction := cmp.Or(once.contradictions(), once.contradictionsUnderReplacing()); contradiction != nil {
		p.Remedy = "their labels differ, so " + contradiction.Remedy
	} else if !d.areTooMany(d.Images.(*dataset.Opened).Copies(once.Units)) {
		p.Remedy, p.Settings = "count them once with data.copies: once", nil
	}
	return p
}

func (d Data) areTooMany(c dataset.Copies) bool {
	return manyCopies(c.Equal.Count, d.Images.Len()) || c.MostUnits >= manyUnitsOfAnImage
}

// contradictions finds that many units are left out, since their copies have other labels.
func (d Data) contradictions() *problem.Problem {
	c := d.Units.Contradicting()
	if !ManyLeftOut(c.Count, c.Count+d.Units.Len()) && c.Count < d.Units.Len() {
		return nil
	}
	return &problem.Problem{
		Cause:    "many images have copies with other labels or regions, and would be left out with these",
		Evidence: fmt.Sprintf("%s, such as %s", terminal.Count(c.Count, "unit"), c.First),
		Remedy:   "remove the wrong ones, or make them one unit with data.units; if only scaling makes them equal, take a larger size",
		Settings: problem.Keys("data.units"),
	}
}

// contradictionsUnderReplacing finds any such unit where one replacement could remove two units.
func (d Data) contradictionsUnderReplacing() *problem.Problem {
	c := d.Units.Contradicting()
	if !d.ReplaceOne || d.Config.Public || c.Count == 0 {
		return nil
	}
	return &problem.Problem{
		Cause:    "some images have copies with other labels or regions, which cannot count once under replace-one",
		Evidence: fmt.Sprintf("%s, such as %s", terminal.Count(c.Count, "unit"), c.First),
		Remedy:   "remove the wrong ones, or name them in data.ignore",
		Settings: problem.Keys("data.ignore"),
	}
}

// augmentedCopies finds files that are named as flipped or rotated copies of another unit's.
func (d Data) augmentedCopies() *problem.Problem {
	c := d.copies.Augmented
	if c.Count == 0 {
		return nil
	}
	p := survey.AugmentedCopies(c.Count, c.First)
	p.Minor = !manyCopies(c.Count, d.Images.Len())
	return &p
}

// testCopies finds many images in both splits of a parallel score.
func (d Data) testCopies() *problem.Problem {
	many, harm := manyCopies, "spends ε twice on them"
	if d.Config.Copies == config.CopiesOnce {
		many, harm = ManyLeftOut, "would leave both out"
	}
	if !many(d.ParallelCopies, d.Images.Len()) {
		return nil
	}
	return &problem.Problem{
		Cause:    "test images are copies of training images, so that score.parallel " + harm,
		Evidence: terminal.Count(d.ParallelCopies, "test image"),
		Remedy:   "remove the copies, or replace score.test_images by score.held_out",
	}
}

// largeDelta finds δ·n ≥ 1 for the true number n of units. A config is checked against the declared number only.
func (d Data) largeDelta() *problem.Problem {
	n := d.Units.Len() + d.OtherSitesUnits
	if d.Test != nil {
		n += d.TestUnits.Len()
	}
	if d.Config.Public || d.Delta*float64(n) < 1 {
		return nil
	}
	return &problem.Problem{
		Cause: "there are so many more units than data.nominal_size declares " +
			"that privacy.delta allows one of them to be published",
		Evidence: fmt.Sprintf("%s at δ %g", terminal.Count(n, "unit"), d.Delta),
		Remedy:   "declare about how many there are, and choose a privacy.delta well below one over their number",
		Settings: problem.Keys("data.nominal_size", "privacy.delta"),
	}
}
