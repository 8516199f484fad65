package dataset

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/survey"
	"github.com/dploda/dploda/internal/format/terminal"
)

// WithoutCopies returns one of all units that have the same pixels, or none of them if they differ in labels, regions or
// the order of their images. One unit more in d therefore adds one unit, removes one or changes nothing:
// docs/mechanism.md, "Exact copies". A blank unit is nobody's, and so no copy. The images keep their indices.
func (u *Units) WithoutCopies(d Dataset) *Units {
	digests := u.digests(d)
	first, disputed := map[digest]int{}, map[digest]bool{}
	var repeated, contradicting Examples
	original := make([]int, u.Len())
	for unit, own := range digests {
		earlier, isCopy := first[own.pixels]
		if !isCopy || own.isBlank() {
			first[own.pixels], original[unit] = unit, unit
			continue
		}
		original[unit] = earlier
		pair := nameIn(d, u.Images(earlier)[0]) + " and " + nameIn(d, u.Images(unit)[0])
		agrees := own.all == digests[earlier].all
		repeated.addIf(agrees, pair)
		contradicting.addIf(!agrees && !disputed[own.pixels], pair)
		disputed[own.pixels] = disputed[own.pixels] || !agrees
	}
	distinct := u.keep(func(unit int) bool { return original[unit] == unit && !disputed[digests[unit].pixels] })
	distinct.withCopies, distinct.originals, distinct.contradicting = u, pick(original, u.ofImages()), contradicting
	if repeated.Count > 0 {
		distinct.remark(problem.CountedOnce.Errorf("exact copies count once, such as %s: that leaves %s of %s",
			repeated.First, terminal.Grouped(distinct.Len()), terminal.Grouped(u.Len())))
	}
	if contradicting.Count > 0 {
		distinct.remark(problem.Mislabelled.Errorf("left out, since copies have other labels or regions: %s, such as %s",
			terminal.Count(contradicting.Count, "unit"), contradicting.First))
	}
	return distinct
}

// Contradicting counts the units that WithoutCopies has left out with all their copies.
func (u *Units) Contradicting() Examples { return u.contradicting }

// Apart returns the units of two data sets without those whose pixels are in both. If each has been through
// WithoutCopies, one unit more in either adds or removes at most one unit of one of them.
func Apart(train Dataset, trainUnits *Units, test Dataset, testUnits *Units) (_, _ *Units) {
	ofTrain, ofTest := trainUnits.digests(train), testUnits.digests(test)
	without := func(u *Units, own, others []unitDigest) *Units {
		shared := map[digest]bool{}
		for _, other := range others {
			shared[other.pixels] = !other.isBlank()
		}
		return u.keep(func(unit int) bool { return !shared[own[unit].pixels] })
	}
	trained := without(trainUnits, ofTrain, ofTest)
	if n := trainUnits.Len() - trained.Len(); n > 0 {
		trained.remark(problem.Aside.Errorf("left out of training and score, since both splits have a copy: %s", terminal.Count(n, "image")))
	}
	return trained, without(testUnits, ofTest, ofTrain)
}

// Conflicting returns the images, of the training set and of the test set, whose unit has the pixels of a training unit
// and of none that is read. The units have been through WithoutCopies, and through Apart unless test is nil. One unit
// more can take a unit from the training set only if it is then among these, and add one only if it is not.
func Conflicting(train Dataset, trainUnits *Units, test Dataset, testUnits *Units) (images [2][]uint32) {
	if trainUnits.withCopies == nil || trainUnits.withCopies.Len() == trainUnits.Len() {
		return images
	}
	unread, ofTrain := map[digest]bool{}, trainUnits.withCopies.digests(train)
	for _, own := range ofTrain {
		unread[own.pixels] = true
	}
	for _, own := range trainUnits.digests(train) {
		delete(unread, own.pixels)
	}
	among := func(u *Units, digests []unitDigest) *Units {
		return u.Select(func(unit int) bool { return unread[digests[unit].pixels] })
	}
	if images[0] = among(trainUnits.withCopies, ofTrain).images; test != nil {
		images[1] = among(testUnits.withCopies, testUnits.withCopies.digests(test)).images
	}
	return images
}

// keep is Select with all that is known of the grouping.
func (u *Units) keep(accept func(unit int) bool) *Units {
	kept, some := *u, u.Select(accept)
	kept.images, kept.starts = some.images, some.starts
	return &kept
}

func (u *Units) remark(note error) { u.remarks = append(slices.Clip(u.remarks), note) }

type digest = [sha256.Size]byte

// unitDigest hashes the images of a unit. It is zero if all of them are blank.
type unitDigest struct {
	pixels digest // whatever their order
	all    digest // that a run reads of them
}

func (d unitDigest) isBlank() bool { return d == unitDigest{} }

func (u *Units) digests(d Dataset) []unitDigest {
	all := make([]unitDigest, u.Len())
	for unit, of := range inOrder(u.Len(), func(unit int) unitDigest { return digestOfUnit(d, u.Images(unit)) }) {
		all[unit] = of
	}
	return all
}

func digestOfUnit(d Dataset, images []uint32) unitDigest {
	c, h, w := d.Shape()
	all, blank := sha256.New(), true
	var each [][]byte
	for _, i := range images {
		pixels := d.Image(int(i))
		blank = blank && isBlank(codec.Image{C: c, H: h, W: w, Pix: pixels})
		sum := sha256.Sum256(pixels)
		each = append(each, sum[:])
		all.Write(sum[:])
		all.Write(words("labels", labelsOf(d, int(i))...))
		hashAnnotation(all, d, int(i))
	}
	hashStudies(all, d, images)
	if blank {
		return unitDigest{}
	}
	slices.SortFunc(each, bytes.Compare)
	return unitDigest{sha256.Sum256(slices.Concat(each...)), digest(all.Sum(nil))}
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
