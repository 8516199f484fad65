package tags

import (
	"errors"
	"slices"
)

// ErrConflictChanged is the refusal of units for which ConflictChanged returns tags.
var ErrConflictChanged = errors.New("of this run and an earlier one of the data domain, only one leaves some images out as conflicting copies, " +
	"which have other labels or lie in both splits. The budget does not cover that for sampled batches: " +
	"take those images and all their copies out, or name them in data.ignore")

// ConflictChanged returns, in ascending order, the images of the units that are Conflicting now or in an earlier record,
// but not in both. Such a unit could add to one run's training set and take from another's:
// docs/mechanism.md, "Adding to one run, removing from another".
func ConflictChanged(earlier []Record, now []Unit) []Tag {
	var found []Tag
	for _, r := range earlier {
		conflicting := func(u Unit) bool { return u.Conflicting }
		if !slices.ContainsFunc(now, conflicting) && !slices.ContainsFunc(r.Units, conflicting) {
			continue
		}
		shared := map[Tag]bool{}
		holders(now, shared)
		holders(r.Units, shared)
		was, is := conflicts(r.Units, shared), conflicts(now, shared)
		for _, u := range now {
			if slices.ContainsFunc(u.signs(shared), func(tag Tag) bool { then, known := was[tag]; return known && then != is[tag] }) {
				found = append(found, u.stored()...)
			}
		}
	}
	return Merge(found)
}

// conflicts says, for each sign of the units, whether a unit that has it is Conflicting.
func conflicts(units []Unit, shared map[Tag]bool) map[Tag]bool {
	all := map[Tag]bool{}
	for _, u := range units {
		for _, tag := range u.signs(shared) {
			all[tag] = all[tag] || u.Conflicting
		}
	}
	return all
}

// signs returns what tells a unit in another run: its images together, each that is its own, and its name.
func (u Unit) signs(shared map[Tag]bool) []Tag {
	whole := u.digest()
	all := append(slices.DeleteFunc(u.Marks(), func(tag Tag) bool { return shared[tag] }), Tag(whole[:]))
	if u.Name != (Tag{}) {
		all = append(all, u.Name)
	}
	return all
}
