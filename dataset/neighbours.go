package dataset

import (
	"errors"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/survey"
)

// CheckNeighbours refuses images unless each file's class, unit and split follow from its own path
// and row and from the layout, so that adjacent folders give adjacent data sets. A run on private
// images calls it before its first charge, with the units that g gives. Its errors name files.
func (g Grouping) CheckNeighbours(o *Opened, units *Units) error {
	if units.conflict != nil {
		return units.conflict
	}
	if o.source != nil {
		if err := o.source.conflicts(&g, o.split); err != nil {
			return err
		}
	}
	if err := o.sharedAnnotation(units); err != nil {
		return err
	}
	if units.Len() == 1 {
		// The one unit may have displaced a whole collection, such as an archive that is now ignored.
		what := "only " + o.name(0) + " is read"
		if o.Len() > 1 {
			what = "all images that are read, such as " + o.name(0) + ", are of one unit"
		}
		return errors.New(strings.Join(append([]string{what + ", which may hide others: say with data.split.train where the images are, or move it away"}, o.aboutFolder(units)...), "; "))
	}
	return nil
}

// CheckConflicts returns the first conflict between two files, rows, tables, links or archives of a
// split, or between them and the manifest. It decodes no image. Its errors name files.
func (s Source) CheckConflicts(split Split) error { return s.conflicts(nil, split) }

// conflicts covers the units too, unless g is nil.
func (s Source) conflicts(g *Grouping, split Split) error {
	switch {
	case s.Kind != KindFolder:
		return nil
	case s.Layout.Manifest != "":
		return s.checkManifest(g, split)
	}
	checks := layout.Checks{LeaveOut: s.LeaveOut}
	if g != nil {
		checks.UnitOf = g.unitInPath()
	}
	return layout.Check(s.Layout, s.Folder, layout.Part(split == Test), s.Classes, checks)
}

// aboutFolder names what an image folder holds beyond the images that were read, and images that
// belong together though each is a unit.
func (o *Opened) aboutFolder(units *Units) []string {
	if o.split == Test {
		return nil
	}
	if o.arrays != nil && !units.declared {
		return o.arrays.aboutUnitArrays()
	}
	if o.source == nil {
		return nil
	}
	all := survey.Unused(o.source.Layout, o.source.Folder)
	if units.declared {
		return all
	}
	l, err := o.source.list(Train)
	if err != nil {
		return all // it has changed since, which Tags reports
	}
	defer l.Close()
	return slices.Concat(all, aboutRelated(l, rosterOf(o).files().names), o.aboutPeople(units))
}

// AboutUnits are the units' own remarks and, if they are declared, those on people who seem to lie in several.
func (o *Opened) AboutUnits(units *Units) []string {
	if !units.declared || o.source == nil {
		return units.Remarks()
	}
	return slices.Concat(units.Remarks(), o.aboutPeople(units))
}

func (o *Opened) aboutPeople(units *Units) []string {
	l := &layout.Listing{Classes: o.Classes(), Root: o.root}
	var ofFiles []int
	for i, unit := range units.ofImages() {
		if i == 0 || o.Names[i] != o.Names[i-1] {
			l.Images, ofFiles = append(l.Images, datadir.File{Path: o.Names[i]}), append(ofFiles, unit)
		}
	}
	return survey.People(o.source.Layout, o.source.Folder, l, survey.Grouping{Units: ofFiles, Declared: units.declared})
}

// aboutRelated tells of images that their files show to be of one person or one photograph.
func aboutRelated(l *layout.Listing, names []string) []string {
	return slices.Concat(survey.Copies(names), survey.UnitsInNames(l.Images), aboutTags(l, names))
}
