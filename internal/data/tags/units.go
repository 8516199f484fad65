package tags

import "slices"

// Unit is what tags tell of a unit of privacy in a folder.
type Unit struct {
	Name   Tag // from OfName; zero if the data give the unit none
	Images []Image
	// Unread says that the run leaves the whole unit out, for example because it belongs to another cohort.
	Unread bool
	// Conflicting says that the run trains on none of the unit's exact copies, because they contradict each other.
	Conflicting bool
	// CountsOnce says that the run reads at most one of the unit's exact copies.
	CountsOnce bool
}

// Image is what tags tell of one image.
type Image struct {
	Stored Tag
	Path   Tag // from OfPath; zero if it is not known
	// Flat says that it has one colour. Anybody's image may be like it.
	Flat bool
	// PassedOver says that the run reads other images of the unit, but not this one.
	PassedOver bool
	// Likenesses are the tags that it would have if other programs had saved it, where these were asked for.
	Likenesses []Tag
	// Set and Index say where an image that the run reads lies among the data sets that were tagged. A Record does
	// not keep them.
	Set, Index int
}

// Flat reports whether each of the unit's images is.
func (u Unit) Flat() bool {
	return !slices.ContainsFunc(u.Images, func(i Image) bool { return !i.Flat })
}

// Singles returns a unit without a name for each tag.
func Singles(all []Tag) []Unit {
	units := make([]Unit, len(all))
	for n, tag := range all {
		units[n].Images = []Image{{Stored: tag}}
	}
	return units
}

// Has reports whether an ascending list has a tag.
func Has(sorted []Tag, tag Tag) bool {
	_, found := slices.BinarySearchFunc(sorted, tag, compare)
	return found
}
