package rundata

import (
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/format/rundir"
)

// This file finds the images that a run began with in a folder that has grown since. The run reads
// these alone, so each of its steps sees the data set that the ledger admitted.

// Inventory lists a set's images under a key. It returns nil for a nil set.
func (s *Set) Inventory(key []byte) dataset.Inventory {
	if s == nil {
		return nil
	}
	return dataset.TakeInventory(key, s.Images)
}

// AsBegun returns the images and units that a run began with, or nil if one of them is gone or changed.
func (d *Data) AsBegun(id *rundir.Identity) *Data {
	if d.Match(id) {
		return d
	}
	if id.Inventory == nil {
		return nil
	}
	begun := d.Without(
		d.Train.Inventory(id.DataKey).AddedSince(id.Inventory),
		d.Scored.Inventory(id.DataKey).AddedSince(id.TestInventory),
	)
	if !begun.Match(id) {
		return nil
	}
	return begun
}

// Without leaves out some of the training images and some of the scored ones.
func (d *Data) Without(train, scored []int) *Data {
	if train == nil && scored == nil {
		return d
	}
	return &Data{Train: *d.Train.without(train), Scored: d.Scored.without(scored), Whole: d}
}

func (s *Set) without(added []int) *Set {
	if s == nil {
		return nil
	}
	images, units := dataset.Without(s.Images, s.Units, added)
	return &Set{images, units, added}
}

// Added returns the numbers in Data.Whole of the images that the set leaves out. The set may be nil.
func (s *Set) Added() []int {
	if s == nil {
		return nil
	}
	return s.added
}
