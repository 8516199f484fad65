package inputs

import (
	"fmt"
	"path/filepath"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/system/disk"
)

// Units groups training or held-out images into units as the config says; by default each image is a unit. folder is
// the one that Train was given. Private images are refused if one file affects how another is read, unless the run has
// begun: it was admitted, and its fingerprint fixes its images.
func (r Reader) Units(d config.Data, folder string, train dataset.Dataset) (*dataset.Units, error) {
	if joint, ok := train.(*renumbered); ok { // units follow from the files
		train = joint.Dataset
	}
	g, err := r.grouping(d, folder)
	if err != nil {
		return nil, err
	}
	units, err := g.Of(train)
	if opened, ok := train.(*dataset.Opened); ok && err == nil && !d.Public && !r.Begun {
		if err := g.CheckNeighbours(opened, units); err != nil {
			place, _ := Folder(d, folder) // Train has found it
			return nil, ownersError(place, fmt.Errorf("%s: %w", place, err))
		}
	}
	if err != nil || d.Copies != config.CopiesOnce {
		return units, err
	}
	return units.WithoutCopies(train), nil
}

func (r Reader) grouping(d config.Data, folder string) (dataset.Grouping, error) {
	g, err := Grouping(d, folder)
	g.Lenient = r.Lenient && d.Grouped()
	g.EmptyIsOwn = g.EmptyIsOwn || r.Lenient && g.File != ""
	return g, err
}

// TagUnits is dataset.Grouping.TagUnits for a config's splits. It returns nil for images that were drawn by code.
func (r Reader) TagUnits(d config.Data, folder string, key []byte, likenesses bool, sets ...dataset.Dataset) ([]tags.Unit, error) {
	var files []*dataset.Opened
	for _, set := range sets {
		if joint, ok := set.(*renumbered); ok {
			set = joint.Dataset
		}
		opened, ok := set.(*dataset.Opened)
		if !ok {
			return nil, nil
		}
		files = append(files, opened)
	}
	r.Lenient = r.Begun
	g, err := r.grouping(d, folder)
	if err != nil {
		return nil, err
	}
	return g.TagUnits(key, likenesses, files...)
}

// Grouping is how a config groups the images in a folder.
func Grouping(d config.Data, folder string) (dataset.Grouping, error) {
	file, err := UnitFile(d, folder)
	return dataset.Grouping{File: file, Column: d.UnitColumn, Folder: d.UnitFolder, Tag: d.UnitTag, Pattern: d.UnitPattern, Array: d.UnitArray, EmptyIsOwn: d.UnitFallback != ""}, err
}

// UnitFile is where the unit file of a config lies, "" if it has none: within the data folder
// or, if nothing is there, where other files lie that a config names. The table of the labels
// is one if it has a column for units.
func UnitFile(d config.Data, folder string) (string, error) {
	if d.Units == "" && d.UnitColumn != "" {
		d.Units = d.Table.File
	}
	if d.Units == "" || filepath.IsAbs(d.Units) {
		return d.Units, nil
	}
	folder, err := Folder(d, folder)
	if err != nil {
		return "", err
	}
	within := disk.Join(folder, d.Units)
	if found := disk.Find(d.Units, d.Beside); !disk.Exists(within) && disk.Exists(found) {
		return disk.Abs(found)
	}
	return within, nil
}

// ForeseeUnits is what the owner of the images, and nobody else, should know of their units
// before a run: how many there are, and what is odd with them. It says nothing where each image
// is a unit, of a cohort, or where the images are not on this machine, and decodes none that lies in a folder.
func ForeseeUnits(d config.Data, folder string) []string {
	place, err := Folder(d, folder)
	if !d.Grouped() || d.Cohort != "" || err != nil || !disk.Exists(place) {
		return nil
	}
	var units *dataset.Units
	g, err := Grouping(d, folder)
	if err == nil {
		units, err = g.Foresee(Source(d, place))
	}
	if err != nil {
		return []string{terminal.Harmless("a run would be refused: " + err.Error())}
	}
	all := []string{"the images are of " + terminal.Count(units.Len(), "unit")}
	for _, remark := range units.Remarks() {
		all = append(all, terminal.Harmless(remark))
	}
	return all
}
