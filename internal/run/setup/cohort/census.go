package cohort

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/statedir"
)

// record is what the state folder knows of an image, or of a unit's name.
type record struct {
	cohorts []int
	isName  bool
	named   bool // some run that read it had units with names
}

// register holds the records of a domain's cohorts.
type register map[tags.Tag]record

func newRegister(cohorts []ledger.DomainView, stored map[ledger.VersionID]tags.Record) register {
	all := register{}
	for _, d := range cohorts {
		_, number := domain.SplitCohort(d.Register.Domain)
		for _, version := range d.Versions {
			known := stored[version].Tags
			images := len(tags.Images(known))
			for i, tag := range known {
				r := all[tag]
				if !slices.Contains(r.cohorts, number) {
					r.cohorts = append(r.cohorts, number)
				}
				all[tag] = record{r.cohorts, i >= images, r.named || images < len(known)}
			}
		}
	}
	return all
}

// hasOther reports whether some of the cohorts is not the one with a number.
func hasOther(cohorts []int, number int) bool {
	return slices.ContainsFunc(cohorts, func(other int) bool { return other != number })
}

// image is one of a folder's images.
type image struct {
	in    *dataset.Opened
	split dataset.Split
	index int
	known []tags.Tag // those of its likenesses that a run has left
	isNew bool       // no run has read it, and it is not blank
}

func (i image) path() string { return i.in.Path(i.index) }

// unit is one of a folder's units.
type unit struct {
	images  []image
	byName  []int // the cohorts that know its name
	cohorts []int // those, and the ones that know an image of it
}

// mayJoin reports whether the unit belongs to no other cohort.
func (u *unit) mayJoin(number int) bool { return !hasOther(u.cohorts, number) }

func (u *unit) trains() bool { return u.images[0].split == dataset.Train }

// census holds a folder's units against a register. It has no unit of a person who has withdrawn. Nor has it a unit
// whose images are all flat, since nothing tells whether another cohort has read that.
type census struct {
	known register
	gone  register // what the folder no longer has, though nobody withdrew it
	sets  []*dataset.Opened
	units []*unit
	named map[tags.Tag]*unit
	// holders are the units that have each known image.
	holders map[tags.Tag][]*unit
	// vague says that somebody withdrew whose images no record tells.
	vague bool
}

func takeCensus(r Request, cohorts []ledger.DomainView, stored *statedir.Records) (*census, error) {
	known := newRegister(cohorts, stored.Of)
	c := &census{known: known, gone: maps.Clone(known), named: map[tags.Tag]*unit{}, holders: map[tags.Tag][]*unit{}}
	units, err := c.open(r, stored.Key)
	if err != nil {
		return nil, err
	}
	withdrawn, _, err := tags.Withdrawn(stored.Folder, r.Domain)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(c.gone, func(tag tags.Tag, _ record) bool { return withdrawn[tag] })
	var earlier []tags.Record
	for version, kept := range stored.Of {
		if domain.Spends(r.Ledger, version) {
			earlier = append(earlier, kept)
		}
		if names, _ := withdrawn.In(kept); kept.Units == nil && names > 0 {
			c.vague = true
		}
		for _, u := range kept.Units {
			if withdrawn.Has(u) { // with the images that are nobody's in particular
				c.strike(u)
			}
		}
	}
	for _, u := range units {
		if c.strike(u); !withdrawn.Has(u) && !u.Flat() {
			c.add(u)
		}
	}
	return c, c.refuseRegrouped(tags.Regrouped(earlier, slices.DeleteFunc(units, withdrawn.Has)))
}

// open returns the units of the folder's training images and, if it has any, of its test images.
func (c *census) open(r Request, key []byte) ([]tags.Unit, error) {
	// The run's own transform is not settled yet. This one fits every image, and the tags do not depend on it.
	data := r.Data
	data.Transform = config.Transform{
		Window: config.WindowMinMax, Background: dataset.White, Channels: dataset.Grey, Resize: []int{thumbnailSide, thumbnailSide},
	}
	data.Annotations = nil
	train, err := r.Reader.Train(data, r.Folder)
	if err != nil {
		return nil, err
	}
	c.sets = []*dataset.Opened{train.(*dataset.Opened)}
	// A run that needs test images is told what is wrong with them.
	if test, err := r.Reader.Test(data, r.Folder); err == nil {
		if units, err := r.Reader.TagUnits(data, r.Folder, key, true, train, test); err == nil {
			c.sets = append(c.sets, test.(*dataset.Opened))
			return units, nil
		}
	}
	return r.Reader.TagUnits(data, r.Folder, key, true, train)
}

// strike takes a unit's name and images off those that are gone.
func (c *census) strike(u tags.Unit) {
	delete(c.gone, u.Name)
	for _, i := range u.Images {
		for _, tag := range append(i.Likenesses, i.Stored) {
			delete(c.gone, tag)
		}
	}
}

// add enters a unit. Units whose names have one tag become one.
func (c *census) add(tagged tags.Unit) {
	u := c.named[tagged.Name]
	if u == nil {
		u = &unit{byName: c.known[tagged.Name].cohorts}
		u.cohorts, c.units = slices.Clone(u.byName), append(c.units, u)
	}
	if tagged.Name != (tags.Tag{}) {
		c.named[tagged.Name] = u
	}
	for _, i := range tagged.Images {
		own := image{in: c.sets[i.Set], split: []dataset.Split{dataset.Train, dataset.Test}[i.Set], index: i.Index}
		for _, tag := range i.Likenesses {
			r, ok := c.known[tag]
			if !ok {
				continue
			}
			own.known = append(own.known, tag)
			u.cohorts = append(u.cohorts, r.cohorts...)
			if !slices.Contains(c.holders[tag], u) {
				c.holders[tag] = append(c.holders[tag], u)
			}
		}
		own.isNew = own.known == nil && !i.Flat
		u.images = append(u.images, own)
	}
	u.cohorts = slices.Compact(slices.Sorted(slices.Values(u.cohorts)))
}

// refuseRegrouped refuses a folder for which tags.Regrouped has found images, even if the run would read none of them:
// the part of an earlier person that has no earlier image would pass for somebody new.
func (c *census) refuseRegrouped(moved []tags.Tag) error {
	if moved == nil {
		return nil
	}
	for _, u := range c.units {
		for _, i := range u.images {
			if slices.ContainsFunc(i.known, func(tag tags.Tag) bool { return tags.Has(moved, tag) }) {
				return problem.Regrouped.Errorf("%w. One of those concerned is %s", tags.ErrRegrouped, i.path())
			}
		}
	}
	return problem.Regrouped.Errorf("%w", tags.ErrRegrouped)
}

// refuseSharedImages refuses a folder in which another cohort's image would keep a stranger out of a cohort.
// An image tells whose a unit is only if the unit's name does not, and no other unit has that image.
func (c *census) refuseSharedImages(number int) error {
	strangers, example := 0, ""
	for _, u := range c.units {
		if u.mayJoin(number) || hasOther(u.byName, number) {
			continue
		}
		first, recognised := "", !slices.ContainsFunc(u.images, func(i image) bool { return i.isNew }) // as a mere copy
		for _, i := range u.images {
			for _, tag := range i.known {
				if hasOther(c.known[tag].cohorts, number) {
					first = cmp.Or(first, i.path())
					recognised = recognised || len(c.holders[tag]) == 1
				}
			}
		}
		if u.byName != nil || !recognised {
			strangers++
			example = cmp.Or(example, first)
		}
	}
	if strangers == 0 {
		return nil
	}
	return problem.SharedImage.Errorf("an image that another cohort has read for another unit also lies in %s of cohort %d, such as %s. "+
		"If it is nobody's, as a test card is, remove it or name it with --ignore. If the units are one person, give them the earlier name",
		terminal.Count(strangers, "unit"), number, example)
}

// doubts returns the signs that the units of the next cohort may be earlier ones.
func (c *census) doubts(next int, noun string) (all []string) {
	images, names := 0, 0
	for _, r := range c.gone {
		switch {
		case !hasOther(r.cohorts, next):
		case r.isName:
			names++
		default:
			images++
		}
	}
	// If every other earlier name still has an earlier image, those that are gone can hide nobody.
	accounted := c.vague && names == 0 && !slices.ContainsFunc(c.units, func(u *unit) bool {
		return u.byName != nil && !slices.ContainsFunc(u.images, func(i image) bool { return i.known != nil })
	})
	if images > 0 && !accounted {
		all = append(all, "gone or changed since earlier runs: "+terminal.Count(images, "image"))
	}
	if names > 0 {
		all = append(all, "gone or renamed since earlier runs: "+terminal.Count(names, noun))
	}
	renamed, example := 0, ""
	var earlier, fresh []image
	for _, u := range c.units {
		if u.mayJoin(next) {
			fresh = append(fresh, u.images...)
			continue
		}
		earlier = append(earlier, u.images...)
		wasNamed := func(tag tags.Tag) bool { return c.known[tag].named }
		at := slices.IndexFunc(u.images, func(i image) bool { return slices.ContainsFunc(i.known, wasNamed) })
		if at >= 0 && u.byName == nil && len(c.named) > 0 {
			renamed++
			example = cmp.Or(example, u.images[at].path())
		}
	}
	if renamed > 0 {
		all = append(all, fmt.Sprintf("taken for earlier ones under a new name, by an image such as %s: %s", example, terminal.Count(renamed, noun)))
	}
	if alike := aboutLookAlikes(fresh, earlier); alike != "" {
		all = append(all, alike)
	}
	return all
}

// countIf counts some of the units that have training images.
func (c *census) countIf(is func(*unit) bool) (n int) {
	for _, u := range c.units {
		if u.trains() && is(u) {
			n++
		}
	}
	return n
}

// training returns the number of units with training images.
func (c *census) training() int { return c.countIf(func(*unit) bool { return true }) }

// unread returns how many of these belong to no cohort.
func (c *census) unread() int { return c.countIf(func(u *unit) bool { return len(u.cohorts) == 0 }) }

// count returns how many of these a cohort may read.
func (c *census) count(number int) int {
	return c.countIf(func(u *unit) bool { return u.mayJoin(number) })
}

// present returns the cohorts, other than the next, to which some unit belongs.
func (c *census) present(next int) (numbers []int) {
	for _, u := range c.units {
		for _, number := range u.cohorts {
			if number != next && !slices.Contains(numbers, number) {
				numbers = append(numbers, number)
			}
		}
	}
	return numbers
}

// images returns those that a cohort may read.
func (c *census) images(number int) dataset.Cohort {
	all := dataset.Cohort{}
	for _, u := range c.units {
		if !u.mayJoin(number) {
			continue
		}
		for _, i := range u.images {
			all[i.split] = append(all[i.split], i.path())
		}
	}
	return all
}
