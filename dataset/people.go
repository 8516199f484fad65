package dataset

import (
	"path"
	"slices"
	"strconv"

	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/survey"
)

// People returns the signs that one person's images lie in several units, each with its own ε. Where the owner has
// chosen the units, a sign is minor unless it contradicts the owner's word, persons, that the units are persons.
func (o *Opened) People(units *Units, persons bool) problem.List {
	switch {
	case o.arrays != nil && !units.declared:
		return o.arrays.unusedUnitArrays(o.split, nil)
	case o.arrays != nil && persons:
		return append(o.arrays.unusedUnitArrays(o.split, units), units.split...)
	case o.source == nil:
		return units.split
	}
	files, ofFiles := o.files(units)
	grouping := survey.Grouping{Units: ofFiles, Declared: units.declared, Persons: persons}
	found := survey.People(o.source.Layout, o.source.Folder, files, grouping)
	if l, err := o.source.list(o.split); err == nil { // else the folder has changed, which Tags reports
		defer l.Close()
		if units.declared {
			found = append(found, againstUnits(l, files.Images, grouping)...)
		} else {
			found = append(found, peopleInFiles(l, files.Images, ofFiles)...)
		}
	}
	if o.split == Train {
		found = trial{*o.source, files}.tried(found)
	}
	for _, sign := range units.split {
		if units.declared && !slices.ContainsFunc(found, func(told problem.Problem) bool { return told.Cause == sign.Cause }) {
			found = append(found, sign)
		}
	}
	return found
}

// PeopleAcross returns the signs that one person is in both splits, where the owner has declared no units.
func PeopleAcross(train *Opened, trainUnits *Units, test *Opened, testUnits *Units) problem.List {
	if train.source == nil || trainUnits.declared {
		return nil
	}
	both := &layout.Listing{Classes: train.Classes()}
	var units []int
	var tagged []taggedFile
	unitOf := map[string]int{}
	add := func(o *Opened, own *Units, firstUnit, firstClass int) {
		var names []string
		for unit := range own.Len() {
			for _, i := range own.Images(unit) {
				file := path.Join(o.root, o.Names[i])
				if _, seen := unitOf[file]; !seen { // a volume has several images
					unitOf[file], units, names = firstUnit+unit, append(units, firstUnit+unit), append(names, o.Names[i])
					both.Images = append(both.Images, datadir.File{Path: file, Class: firstClass + o.Label(int(i))})
				}
			}
		}
		if l, err := o.source.list(o.split); err == nil {
			defer l.Close()
			for _, f := range readTags(l, slices.DeleteFunc(names, photoEnding.MatchString)) {
				tagged = append(tagged, taggedFile{path.Join(o.root, f.file), f.Tags})
			}
		}
	}
	add(train, trainUnits, 0, 0)
	add(test, testUnits, trainUnits.Len(), len(both.Classes)) // bare numbers may begin anew in each split, as in each class
	return slices.Concat(
		survey.People(train.source.Layout, train.source.Folder, both, survey.Grouping{Units: units, BothSplits: true}),
		survey.UnitsInNames(both.Images, units),
		sharedTags(tagged, unitTags[:3], func(f taggedFile) string { return strconv.Itoa(unitOf[f.file]) }))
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
