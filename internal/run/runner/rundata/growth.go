package rundata

import (
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/rundir"
)

// This file finds the images that a run began with in a folder that has grown since. The run reads
// these alone, so each of its steps sees the data set that the ledger admitted.

// inventory lists a set's images under a key. It returns nil for a nil set.
func (s *Set) inventory(key []byte) dataset.Inventory {
	if s == nil {
		return nil
	}
	return dataset.TakeInventory(key, s.Images)
}

// Describe returns the part of an identity by which Match and AsBegun know these images.
func (d *Data) Describe(key []byte) *rundir.Identity {
	return &rundir.Identity{
		DataKey:         key,
		Fingerprint:     d.Train.Fingerprint(key),
		TestFingerprint: d.Scored.Fingerprint(key),
		Inventory:       d.Train.inventory(key),
		TestInventory:   d.Scored.inventory(key),
	}
}

// AsBegun returns the images and units that a run began with, or nil if one of them is gone or changed.
func (d *Data) AsBegun(id *rundir.Identity) *Data {
	if begun := d.WithoutAdded(id); begun.Match(id) {
		return begun
	}
	return nil
}

// WithoutAdded leaves out the images that a run's inventory lacks. A stored run may have no inventory.
func (d *Data) WithoutAdded(id *rundir.Identity) *Data {
	if id.Inventory == nil {
		return d
	}
	return d.Without(
		d.Train.inventory(id.DataKey).AddedSince(id.Inventory),
		d.Scored.inventory(id.DataKey).AddedSince(id.TestInventory),
	)
}

// AsTagged is AsBegun for a stored run without an inventory, whose images the state folder knows by their tags. The
// fingerprint still decides. Tags say nothing about paths, so where several images are equal it first tries keeping the
// earliest, and then the latest.
func (d *Data) AsTagged(id *rundir.Identity, key []byte, known []tags.Tag) *Data {
	var now [2][]tags.Image // of the training images, and of the scored ones
	for i, set := range d.Sets() {
		opened, ok := set.(*dataset.Opened)
		if !ok {
			return nil
		}
		var err error
		if now[i], err = opened.TagsByImage(key, false); err != nil {
			return nil
		}
	}
	for _, backward := range []bool{false, true} {
		unmatched := map[tags.Tag]int{}
		for _, tag := range known {
			unmatched[tag]++
		}
		var added [2][]int
		for set, images := range now {
			order := slices.All(images)
			if backward {
				order = slices.Backward(images)
			}
			for i, image := range order {
				if unmatched[image.Stored]--; unmatched[image.Stored] < 0 {
					added[set] = append(added[set], i)
				}
			}
			slices.Sort(added[set])
		}
		if begun := d.Without(added[0], added[1]); begun.Match(id) {
			return begun
		}
	}
	return nil
}

// Without leaves out some of the training images and some of the scored ones, each given in ascending order.
func (d *Data) Without(train, scored []int) *Data {
	if train == nil && scored == nil {
		return d
	}
	if d.Whole != nil {
		return d.Whole.Without(d.Train.inWhole(train), d.Scored.inWhole(scored))
	}
	part := &Data{Train: *d.Train.without(train), Scored: d.Scored.without(scored), Whole: d, apart: d.apart}
	part.setApart()
	return part
}

// inWhole returns the indices in Data.Whole of some of the set's images, together with those that it leaves out.
func (s *Set) inWhole(some []int) []int {
	all, passed := slices.Clone(s.Added()), 0
	for _, i := range some {
		for passed < len(s.added) && s.added[passed] <= i+passed {
			passed++
		}
		all = append(all, i+passed)
	}
	slices.Sort(all)
	return all
}

func (s *Set) without(added []int) *Set {
	if s == nil {
		return nil
	}
	images, units := dataset.Without(s.Images, s.Units, added)
	return &Set{images, units, added}
}

// Added returns the indices in Data.Whole of the images that the set leaves out. The set may be nil.
func (s *Set) Added() []int {
	if s == nil {
		return nil
	}
	return s.added
}
