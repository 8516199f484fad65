package inputs

import (
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/system/disk"
)

// UnitNames returns the names that the data give to the units of the sets, such as patients' numbers.
func UnitNames(d config.Data, folder string, sets ...dataset.Dataset) (all []string, _ error) {
	g, err := Grouping(d, folder)
	if err != nil {
		return nil, err
	}
	for _, set := range sets {
		if joint, ok := set.(*renumbered); ok {
			set = joint.Dataset
		}
		if opened, ok := set.(*dataset.Opened); ok {
			names, err := g.Identifiers(opened)
			if err != nil {
				return nil, err
			}
			all = append(all, slices.DeleteFunc(names, func(name string) bool { return name == "" })...)
		}
	}
	return all, nil
}

// WriteCohort writes the file data.cohort, and keeps an earlier one for the runs that began with it.
func WriteCohort(file string, images dataset.Cohort) error {
	content := images.Encode()
	if err := keepManifest(file, content); err != nil {
		return err
	}
	return disk.Replace(file, content, 0o600)
}
