package tags

import (
	"crypto/sha256"
	"errors"
	"maps"
	"slices"
)

// Unit is what tags tell of a unit of privacy.
type Unit struct {
	Name   Tag // from OfName; zero if the data give the unit none
	Images []Image
	// Conflicting says that the run trains on none of the unit's exact copies, because they contradict each other.
	Conflicting bool
}

// Image is what tags tell of one image. A Record keeps only Stored and Flat.
type Image struct {
	Stored Tag
	// Flat says that it has one colour. Anybody's image may be like it.
	Flat bool
	// Likenesses are the tags that it would have if other programs had saved it, where these were asked for.
	Likenesses []Tag
	// Set and Index say where it lies among the data sets that were tagged.
	Set, Index int
}

// marks returns the tags by which the image tells whose it is.
func (i Image) marks() []Tag {
	if i.Flat {
		return nil
	}
	return append(slices.Clip(i.Likenesses), i.Stored)
}

// stored returns the tags of the unit's images, in ascending order.
func (u Unit) stored() (all []Tag) {
	for _, i := range u.Images {
		all = append(all, i.Stored)
	}
	slices.SortFunc(all, compare)
	return all
}

// Flat reports whether each of the unit's images is.
func (u Unit) Flat() bool {
	return !slices.ContainsFunc(u.Images, func(i Image) bool { return !i.Flat })
}

// Marks returns the tags by which the unit's images tell whose they are. A flat unit has nothing but its flat images.
func (u Unit) Marks() (all []Tag) {
	if u.Flat() {
		return u.stored()
	}
	for _, i := range u.Images {
		all = append(all, i.marks()...)
	}
	return all
}

// digest is equal for units with equal images.
type digest = [sha256.Size]byte

func (u Unit) digest() digest {
	h := sha256.New()
	for _, tag := range u.stored() {
		h.Write(tag[:])
	}
	return digest(h.Sum(nil))
}

// holders returns the unit that has each of the units' marks. Units with equal images count as the first of them. A
// mark that lies in several other units, as a test card does, is nobody's, and is added to shared.
func holders(units []Unit, shared map[Tag]bool) map[Tag]int {
	holder, first := map[Tag]int{}, map[digest]bool{}
	for n, u := range units {
		if d := u.digest(); !first[d] {
			first[d] = true
			for _, tag := range u.Marks() {
				if other, held := holder[tag]; held && other != n {
					shared[tag] = true
				}
				holder[tag] = n
			}
		}
	}
	return holder
}

// ErrRegrouped is the refusal of units for which Regrouped returns tags.
var ErrRegrouped = errors.New("the images are grouped into other units than in an earlier run of the data domain, " +
	"so a person could lose more privacy than its budget says: group them as that run did, " +
	"whose statement has the rule, or take out the images that have changed their unit")

// Regrouped returns, in ascending order, the tags of earlier images whose units the new ones merge or split. Units with
// an image in common are one person, also by way of other runs, and a person may be only one unit of each run.
func Regrouped(earlier []Record, now []Unit) []Tag {
	type node struct{ run, unit int }
	var found []Tag
	shared := map[Tag]bool{}
	runs := []map[Tag]int{holders(now, shared)}
	for _, r := range earlier {
		if r.Units == nil {
			found = append(found, r.regroupedByNames(now, runs[0], shared)...)
		}
	}
	for _, r := range earlier {
		runs = append(runs, holders(r.Units, shared))
	}

	parent := map[node]node{}
	person := func(n node) node {
		root := n
		for up, ok := parent[root]; ok; up, ok = parent[root] {
			root = up
		}
		if root != n {
			parent[n] = root
		}
		return root
	}
	first := map[Tag]node{} // of an earlier run, since those are the tags to return
	for run, holder := range slices.Backward(runs) {
		for tag, unit := range holder {
			switch other, seen := first[tag]; {
			case shared[tag]:
			case !seen && run > 0:
				first[tag] = node{run, unit}
			case seen && person(other) != person(node{run, unit}):
				parent[person(node{run, unit})] = person(other)
			}
		}
	}

	twice, read := map[node]bool{}, map[node]bool{} // persons
	for run, holder := range runs {
		unitOf := map[node]int{}
		for _, unit := range holder {
			p := person(node{run, unit})
			other, seen := unitOf[p]
			unitOf[p], twice[p], read[p] = unit, twice[p] || seen && other != unit, read[p] || run == 0
		}
	}
	for tag, n := range first {
		if twice[person(n)] && read[person(n)] {
			found = append(found, tag)
		}
	}
	return Merge(found)
}

// regroupedByNames is Regrouped for a record that has the units' names, but not whose each image is. Either the units
// that have its images keep its names, less one at most for each image that is gone, or all its images are there, in as
// many units as before.
func (r Record) regroupedByNames(now []Unit, holder map[Tag]int, shared map[Tag]bool) []Tag {
	if len(r.names()) == 0 {
		return nil
	}
	lost, there := set(r.names()), map[Tag]bool{}
	for _, u := range now {
		delete(lost, u.Name)
		maps.Copy(there, set(u.stored()))
	}
	images, gone := Images(r.Tags), 0
	strangers := map[Tag]bool{} // names that the record lacks
	var suspects []Tag
	for _, tag := range images {
		unit, held := holder[tag]
		switch {
		case !held && !there[tag]:
			gone++
		case held && !shared[tag] && now[unit].Name != Tag{} && !Has(r.Tags, now[unit].Name):
			strangers[now[unit].Name], suspects = true, append(suspects, tag)
		}
	}
	switch {
	case suspects == nil && len(lost) > gone:
		return images
	case gone == 0 && len(strangers) == len(lost):
		return nil
	}
	return suspects
}

func set(all []Tag) map[Tag]bool {
	s := make(map[Tag]bool, len(all))
	for _, tag := range all {
		s[tag] = true
	}
	return s
}

// Has reports whether an ascending list has a tag.
func Has(sorted []Tag, tag Tag) bool {
	_, found := slices.BinarySearchFunc(sorted, tag, compare)
	return found
}
