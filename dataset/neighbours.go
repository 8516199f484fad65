package dataset

import (
	"errors"
	"strings"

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
	if o.outdated != nil {
		return o.outdated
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
		return errors.New(strings.Join(append([]string{what + ", which may hide others: say with data.split.train where the images are, or move it away"}, o.aboutFolder()...), "; "))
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

// aboutFolder names what an image folder holds beyond the images that were read.
func (o *Opened) aboutFolder() []string {
	if o.split == Test || o.source == nil {
		return nil
	}
	return survey.Unused(o.source.Layout, o.source.Folder)
}
