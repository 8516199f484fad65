package dataset

import (
	"cmp"
	"path"
	"path/filepath"

	"github.com/dploda/dploda/internal/data/annotation"
	"github.com/dploda/dploda/internal/system/disk"
)

// unitsOf numbers the unit of each of some images, and tells a census how many there are. Whoever
// groups them for a run reports what is wrong with g.
func (f *Found) unitsOf(names []string, g Grouping, census *annotation.Census) []int {
	images := make([]Traits, len(names))
	for i, name := range names {
		images[i].Name = name
	}
	units, err := f.units(images, f.located(g))
	if err != nil {
		units = EachImage(len(names))
	}
	census.Units = units.Len()
	return units.ofImages()
}

// located has the whole path of the table of units.
func (f *Found) located(g Grouping) Grouping {
	if file := filepath.Join(f.Folder, cmp.Or(g.File, f.Table.File)); g.File == "" && g.Column != "" || g.File != "" && (disk.Exists(file) || !disk.Exists(g.File)) {
		g.File = file
	}
	return g
}

// testUnitsOf is unitsOf for the held-out images.
func (f *Found) testUnitsOf(root string, names []string, g Grouping) []int {
	units, err := f.located(g).of(roster{n: len(names), names: names, source: f.source(), split: Test, root: root})
	if err != nil {
		units = EachImage(len(names))
	}
	return units.ofImages()
}

// unitsByPath gives each image of both splits its unit.
type unitsByPath map[string]splitUnit

type splitUnit struct {
	split Split
	unit  int
}

func (u unitsByPath) add(split Split, root string, names []string, units []int) {
	for i, name := range names {
		u[path.Join(root, name)] = splitUnit{split, units[i]}
	}
}

// count leaves out the images that no run reads.
func (u unitsByPath) count(images []string) int {
	seen := map[splitUnit]bool{}
	for _, image := range images {
		if unit, ok := u[image]; ok {
			seen[unit] = true
		}
	}
	return len(seen)
}
