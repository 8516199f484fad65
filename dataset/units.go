package dataset

import (
	"slices"

	"github.com/dploda/dploda/internal/data/problem"
)

// Units groups the images of a data set into the units that a privacy promise
// protects, for example the images of one patient. Every image belongs to
// exactly one unit, unless Select or WithoutCopies has dropped that. Units are numbered in the order of their first images, so
// that the numbers follow from the grouping alone.
type Units struct {
	images []uint32 // unit after unit, each in ascending order
	starts []uint32 // of each unit in images, and the end of the last

	// These three are set by WithoutCopies.
	withCopies    *Units
	originals     []int // for each image, the first of withCopies that has its unit's pixels
	contradicting Examples

	whole *Units // of the whole folder, if these are a cohort's

	declared bool          // by a Grouping
	remarks  problem.Notes // what their owner should look at
	split    problem.List  // signs that one person lies in several
	merged   *problem.Problem
	conflict error                 // for CheckNeighbours
	nameOf   func(file int) string // a file's unit, for Grouping.Names alone
}

// Remarks are what the owner of the images should look at, since names may hide that two
// units are one person, or that one is several.
func (u *Units) Remarks() []string {
	all := u.remarks.Texts()
	for _, p := range u.split {
		all = append(all, p.Detail())
	}
	if u.merged != nil {
		all = append(all, u.merged.Detail())
	}
	return all
}

// OtherRemarks returns the Remarks that neither Opened.People nor Merged returns.
func (u *Units) OtherRemarks() problem.Notes { return u.remarks }

// Merged returns the sign that one unit holds the images of strangers; nil if there is none.
func (u *Units) Merged() *problem.Problem { return u.merged }

// EachImage makes each of n images a unit of its own: unit i is image i.
func EachImage(n int) *Units {
	u := &Units{images: make([]uint32, n), starts: make([]uint32, n+1)}
	for i := range n {
		u.images[i], u.starts[i+1] = uint32(i), uint32(i+1)
	}
	return u
}

// Len is the number of units.
func (u *Units) Len() int { return len(u.starts) - 1 }

// Images are the indices of a unit's images, one or more, in ascending order.
// The caller must not change them.
func (u *Units) Images(unit int) []uint32 {
	from, to := u.starts[unit], u.starts[unit+1]
	return u.images[from:to:to]
}

func (u *Units) largest() (images int) {
	for unit := range u.Len() {
		images = max(images, len(u.Images(unit)))
	}
	return images
}

// ofImages is each image's unit. After WithoutCopies, a unit and its copies share a number.
func (u *Units) ofImages() []int {
	if u.withCopies != nil {
		return u.originals
	}
	of := make([]int, len(u.images))
	for unit := range u.Len() {
		for _, image := range u.Images(unit) {
			of[image] = unit
		}
	}
	return of
}

// Grouped makes units of the images whose labels are equal; labels lie in 0 to
// len(labels)-1.
func Grouped(labels []uint32) *Units {
	const unseen = ^uint32(0)
	number := slices.Repeat([]uint32{unseen}, len(labels)) // of the unit with a label
	var sizes []uint32
	for _, l := range labels {
		if number[l] == unseen {
			number[l] = uint32(len(sizes))
			sizes = append(sizes, 0)
		}
		sizes[number[l]]++
	}
	u := &Units{images: make([]uint32, len(labels)), starts: make([]uint32, len(sizes)+1)}
	for i, n := range sizes {
		u.starts[i+1] = u.starts[i] + n
	}
	next := append([]uint32(nil), u.starts...)
	for i, l := range labels {
		unit := number[l]
		u.images[next[unit]] = uint32(i)
		next[unit]++
	}
	return u
}
