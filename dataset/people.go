package dataset

import (
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/survey"
)

// People returns the signs that one person's images lie in several units, each with its own ε. A sign is minor where
// the owner has declared other units.
func (o *Opened) People(units *Units) problem.List {
	switch {
	case o.arrays != nil && !units.declared:
		return o.arrays.unusedUnitArrays()
	case o.source == nil:
		return units.split
	}
	files, ofFiles := o.files(units)
	found := survey.People(o.source.Layout, o.source.Folder, files, survey.Grouping{Units: ofFiles, Declared: units.declared})
	advice := trial{*o.source, files}
	if units.declared {
		return append(advice.tried(found), units.split...)
	}
	if l, err := o.source.list(Train); err == nil { // else the folder has changed, which Tags reports
		defer l.Close()
		found = append(found, peopleInFiles(l, files.Images, ofFiles)...)
	}
	return advice.tried(found)
}

// files lists the files that were read, and returns the unit of each.
func (o *Opened) files(units *Units) (l *layout.Listing, ofFiles []int) {
	l = &layout.Listing{Classes: o.Classes(), Root: o.root}
	for i, unit := range units.ofImages() {
		if i == 0 || o.Names[i] != o.Names[i-1] {
			l.Images = append(l.Images, datadir.File{Path: o.Names[i], Class: o.Label(i)})
			ofFiles = append(ofFiles, unit)
		}
	}
	return l, ofFiles
}

// peopleInFiles returns the signs of people in the names and DICOM tags of some files of a listing.
func peopleInFiles(l *layout.Listing, files []datadir.File, units []int) problem.List {
	return append(survey.UnitsInNames(files, units), peopleInTags(l, layout.Paths(files))...)
}
