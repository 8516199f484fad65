package dataset

import (
	"crypto/sha256"

	"github.com/dploda/dploda/internal/data/codec"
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
	if units.declared {
		return append(found, units.split...)
	}
	if l, err := o.source.list(Train); err == nil { // else the folder has changed, which Tags reports
		defer l.Close()
		found = append(found, peopleInFiles(l, files.Images, ofFiles)...)
	}
	return found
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

// Copies are the images that repeat one of another unit.
type Copies struct {
	Equal     Examples // pixel for pixel
	MostUnits int      // in which one image lies
	Augmented Examples // by their names
}

// Copies counts the copies between units. A blank image is nobody's, and so no copy.
func (o *Opened) Copies(units *Units) (c Copies) {
	type sighting struct{ first, lastUnit, units int }
	channels, h, w := o.Shape()
	sums := make([][sha256.Size]byte, o.Len())
	for i, sum := range inOrder(o.Len(), func(i int) (sum [sha256.Size]byte) {
		if pixels := o.Image(i); !isBlank(codec.Image{C: channels, H: h, W: w, Pix: pixels}) {
			sum = sha256.Sum256(pixels)
		}
		return sum
	}) {
		sums[i] = sum
	}
	seen := map[[sha256.Size]byte]sighting{}
	for unit := range units.Len() {
		for _, i := range units.Images(unit) {
			s, again := seen[sums[i]]
			switch {
			case sums[i] == [sha256.Size]byte{}:
			case !again:
				seen[sums[i]] = sighting{int(i), unit, 1}
			case s.lastUnit != unit:
				seen[sums[i]] = sighting{s.first, unit, s.units + 1}
				c.Equal.addIf(true, o.name(s.first)+" and "+o.name(int(i)))
				c.MostUnits = max(c.MostUnits, s.units+1)
			}
		}
	}
	if o.source != nil {
		files, ofFiles := o.files(units)
		c.Augmented.Count, c.Augmented.First = survey.Copies(layout.Paths(files.Images), ofFiles)
	}
	return c
}
