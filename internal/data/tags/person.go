package tags

import (
	"errors"
	"maps"
	"slices"
)

// People are some persons, as the tags of their names and images.
type People map[Tag]bool

// Has reports whether a unit has the name or an image of one of the people.
func (p People) Has(u Unit) bool {
	return p[u.Name] || slices.ContainsFunc(u.Images, p.hasImage)
}

func (p People) hasImage(i Image) bool {
	return slices.ContainsFunc(i.marks(), func(tag Tag) bool { return p[tag] })
}

// Sorted returns the tags in ascending order.
func (p People) Sorted() []Tag { return slices.SortedFunc(maps.Keys(p), compare) }

// Identify returns the person who has some names and images, with all further names and images that the records give
// that person. An image that lies in several units counts only if nothing else was given.
func Identify(records []Record, names []Tag, images []Image) People {
	shared := map[Tag]bool{}
	for _, r := range records {
		holders(r.Units, shared)
	}
	p := People(set(names))
	addOwn := func(images []Image) {
		for _, i := range images {
			if !People(shared).hasImage(i) {
				maps.Copy(p, set(i.marks()))
			}
		}
	}
	if addOwn(images); len(p) == 0 {
		for _, i := range images {
			maps.Copy(p, set(i.marks()))
		}
	}
	for known := 0; known < len(p); {
		known = len(p)
		for _, r := range records {
			for _, u := range r.Units {
				if !p.Has(u) {
					continue
				}
				if addOwn(u.Images); u.Name != (Tag{}) {
					p[u.Name] = true
				}
			}
		}
	}
	return p
}

// In counts the units of a record that are the people's. If the record does not say whose each image is, it counts
// their names, and their images too.
func (p People) In(r Record) (units, images int) {
	if r.Units == nil {
		count := func(all []Tag) int {
			return len(slices.DeleteFunc(slices.Clone(all), func(tag Tag) bool { return !p[tag] }))
		}
		return count(r.names()), count(Images(r.Tags))
	}
	for _, u := range r.Units {
		if p.Has(u) {
			units++
		}
	}
	return units, 0
}

// ErrSharedImage is the refusal of units for which Strangers returns tags.
var ErrSharedImage = errors.New("an image of a withdrawn person lies in several other units. " +
	"If it is nobody's, as a test card is, remove it or name it in data.ignore. If the units are that person, withdraw them too")

// Strangers returns, in ascending order, the people's images that lie in several units which are otherwise not theirs.
// Were all those units left out, one person would decide on many.
func (p People) Strangers(units []Unit) []Tag {
	others := slices.DeleteFunc(slices.Clone(units), func(u Unit) bool {
		return p[u.Name] || !slices.ContainsFunc(u.Images, func(i Image) bool { return !i.Flat && !p.hasImage(i) })
	})
	shared := People{}
	holders(others, shared)
	return slices.DeleteFunc(shared.Sorted(), func(tag Tag) bool { return !p[tag] })
}

// LeaveOnly reports whether now are the units of a record, whole and with no others, but for some of the people's.
func (p People) LeaveOnly(r Record, now []Unit) bool {
	lacking := map[digest]int{}
	for _, u := range now {
		lacking[u.digest()]--
	}
	for _, u := range r.Units {
		if d := u.digest(); !p.Has(u) {
			lacking[d]++
		}
	}
	return r.Units != nil && !slices.ContainsFunc(slices.Collect(maps.Values(lacking)), func(n int) bool { return n != 0 })
}
