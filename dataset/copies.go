package dataset

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/survey"
	"github.com/dploda/dploda/internal/format/terminal"
)

// WithoutCopies returns the units without those that equal an earlier one in all that a run reads: the pixels, labels
// and regions of their images, in their order. One unit more in d therefore adds one unit or none, and changes no
// other: docs/mechanism.md, "Exact copies". A blank unit is nobody's, and so no copy. The images keep their indices.
func (u *Units) WithoutCopies(d Dataset) *Units {
	distinct := *u
	distinct.withCopies = u
	distinct.images, distinct.starts, distinct.copies = nil, []uint32{0}, map[uint32]int{}
	seen, dropped := map[[sha256.Size]byte]int{}, Examples{}
	for unit, digest := range inOrder(u.Len(), func(unit int) [sha256.Size]byte { return digestOfUnit(d, u.Images(unit)) }) {
		images := u.Images(unit)
		original, isCopy := seen[digest]
		if !isCopy || digest == [sha256.Size]byte{} {
			seen[digest] = distinct.Len()
			distinct.images = append(distinct.images, images...)
			distinct.starts = append(distinct.starts, uint32(len(distinct.images)))
			continue
		}
		for _, image := range images {
			distinct.copies[image] = original
		}
		dropped.addIf(true, nameIn(d, distinct.Images(original)[0])+" and "+nameIn(d, images[0]))
	}
	if dropped.Count > 0 {
		distinct.remarks = append(slices.Clip(u.remarks), problem.CountedOnce.Errorf("exact copies count once, such as %s: that leaves %s of %s",
			dropped.First, terminal.Grouped(distinct.Len()), terminal.Grouped(u.Len())))
	}
	return &distinct
}

// digestOfUnit hashes all that a run reads of some images. It returns zeros if all of them are blank.
func digestOfUnit(d Dataset, images []uint32) (digest [sha256.Size]byte) {
	c, h, w := d.Shape()
	if !slices.ContainsFunc(images, func(i uint32) bool { return !isBlank(codec.Image{C: c, H: h, W: w, Pix: d.Image(int(i))}) }) {
		return digest
	}
	sum := sha256.New()
	for _, i := range images {
		writeExample(sum, d, int(i))
	}
	return [sha256.Size]byte(sum.Sum(nil))
}

func nameIn(d Dataset, image uint32) string {
	if o, ok := d.(*Opened); ok {
		return o.name(int(image))
	}
	return fmt.Sprintf("image %d", image)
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

// CountAmong counts the images of some that all has too, pixel for pixel.
func CountAmong(some, all Dataset) (n int) {
	known := map[[sha256.Size]byte]bool{}
	for i := range all.Len() {
		known[sha256.Sum256(all.Image(i))] = true
	}
	for i := range some.Len() {
		if known[sha256.Sum256(some.Image(i))] {
			n++
		}
	}
	return n
}
