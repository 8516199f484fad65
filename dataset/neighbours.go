package dataset

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/dataset/internal/datadir"
	"github.com/dploda/dploda/dataset/internal/layout"
	"github.com/dploda/dploda/dataset/internal/survey"
	"github.com/dploda/dploda/internal/display/terminal"
)

// CheckNeighbours refuses images of which one unit may decide which others are read, so that the
// data sets of two adjacent folders would not be adjacent. A run on private images calls it with
// the units that g gives. Its errors name files.
func (g Grouping) CheckNeighbours(o *Opened, units *Units) error {
	if units.Len() == 1 {
		// One more file can turn most guesses, but only to a data set of that file.
		what := "only " + o.name(0) + " is read"
		if o.Len() > 1 {
			what = "all images that are read, such as " + o.name(0) + ", are of one unit"
		}
		return errors.New(strings.Join(append([]string{what + ", which may hide others: say with data.split.train where the images are, or move it away"}, o.aboutFolder(units)...), "; "))
	}
	if len(o.guesses) == 0 {
		return nil
	}
	unitOf := make(map[string]int, o.Len())
	for i, unit := range units.ofImages() {
		unitOf[o.Names[i]] = unit
	}
	for _, guess := range o.guesses {
		several := len(guess.Files) > 1
		if g != (Grouping{}) && slices.ContainsFunc(guess.Files, datadir.MayBeImage) { // of images that are left out the unit is not known
			seen := map[int]bool{}
			for _, file := range guess.Files {
				if unit, ok := unitOf[file]; ok {
					seen[unit] = true
				}
			}
			several = len(seen) > 1
		}
		if !several {
			cause := "what else lies there"
			if len(guess.Files) > 0 {
				cause = guess.Files[0]
			}
			return fmt.Errorf("one file or unit must not decide which others are read, but because of %s %s", cause, guess.Effect)
		}
	}
	return nil
}

// aboutFolder names what an image folder holds beyond the images that were read, and images that
// belong together though each is a unit.
func (o *Opened) aboutFolder(units *Units) []string {
	if o.arrays != nil && !units.declared {
		return o.arrays.aboutUnitArrays()
	}
	if o.source == nil {
		return nil
	}
	all := survey.Unused(o.source.Layout.internal(), o.source.Folder)
	if units.declared {
		return all
	}
	l, err := o.source.list(Train)
	if err != nil {
		return all // it has changed since, which Tags reports
	}
	defer l.Close()
	return append(all, aboutRelated(l, o.Names)...)
}

// aboutRelated tells of images that their files show to be of one person or one photograph.
func aboutRelated(l *layout.Listing, names []string) []string {
	all := append(survey.Copies(names), survey.UnitsInNames(l.Images)...)
	first, again, example := map[string]string{}, 0, ""
	for _, id := range patientIDs(l, slices.DeleteFunc(slices.Clone(names), firstEnding.MatchString)) {
		if other, ok := first[id.name]; ok {
			again++
			example = cmp.Or(example, other+" and "+id.file)
		} else if id.name != "" {
			first[id.name] = id.file
		}
	}
	if again > 0 {
		all = append(all, fmt.Sprintf("%s with the DICOM PatientID of an earlier one, such as %s: each is protected on its own, and the patient less than ε says; data.unit_tag: PatientID (--unit-tag) makes a patient the unit",
			terminal.Count(again, "image"), example))
	}
	return all
}
