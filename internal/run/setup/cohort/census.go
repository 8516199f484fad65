package cohort

import (
	"maps"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/inputs"
)

// register is what the state folder knows of a domain's cohorts.
type register struct {
	cohorts map[tags.Tag][]int // of each image and each unit's name
	named   map[tags.Tag]bool  // for each image, whether some run that read it had units with names
}

func newRegister(cohorts []ledger.DomainView, stored map[ledger.VersionID][]tags.Tag) register {
	r := register{map[tags.Tag][]int{}, map[tags.Tag]bool{}}
	for _, d := range cohorts {
		_, number := domain.SplitCohort(d.Register.Domain)
		for _, version := range d.Versions {
			all := stored[version]
			for _, tag := range all {
				if !slices.Contains(r.cohorts[tag], number) {
					r.cohorts[tag] = append(r.cohorts[tag], number)
				}
			}
			images := tags.Images(all)
			for _, tag := range images {
				r.named[tag] = r.named[tag] || len(images) < len(all)
			}
		}
	}
	return r
}

// unit is one of a folder's units. Its cohorts follow from its own name and images alone.
type unit struct {
	images  dataset.Cohort
	cohorts []int
}

// mayJoin reports whether the unit belongs to no other cohort.
func (u *unit) mayJoin(number int) bool {
	return !slices.ContainsFunc(u.cohorts, func(other int) bool { return other != number })
}

func (u *unit) trains() bool { return u.images[dataset.Train] != nil }

// census holds a folder's units against a register.
type census struct {
	units []*unit
	named map[string]*unit // a name may occur in both splits
	// gone is register.named without the images that the folder still has.
	gone map[tags.Tag]bool
	// renamed says that some image of a run with names now has a unit whose name no run knew.
	renamed bool
}

// mayHideUnits reports whether an earlier image is gone whose unit no name would tell if it came back.
func (c *census) mayHideUnits() bool {
	for _, named := range c.gone {
		if !named || c.renamed {
			return true
		}
	}
	return false
}

func takeCensus(r Request, key []byte, known register) (*census, error) {
	c := &census{named: map[string]*unit{}, gone: maps.Clone(known.named)}
	g, err := inputs.Grouping(r.Data, r.Folder)
	if err != nil {
		return nil, err
	}
	train, err := r.Reader.Train(r.Data, r.Folder)
	if err != nil {
		return nil, err
	}
	if err := c.add(train.(*dataset.Opened), dataset.Train, g, key, known); err != nil {
		return nil, err
	}
	// A run that needs test images is told what is wrong with them.
	if test, err := r.Reader.Test(r.Data, r.Folder); err == nil {
		_ = c.add(test.(*dataset.Opened), dataset.Test, g, key, known)
	}
	return c, nil
}

// add enters the units of a split, and strikes its images off those that are gone.
func (c *census) add(o *dataset.Opened, split dataset.Split, g dataset.Grouping, key []byte, known register) error {
	units, err := g.Of(o)
	if err != nil {
		return err
	}
	names, err := g.Identifiers(o)
	if err != nil {
		return err
	}
	tagged, err := o.TagsByImage(key)
	if err != nil {
		return err
	}
	for i := range units.Len() {
		name := names[units.Images(i)[0]]
		u := c.named[name]
		if u == nil {
			u = &unit{images: dataset.Cohort{}}
			c.units = append(c.units, u)
		}
		var byName []int
		if name != "" {
			c.named[name] = u
			byName = known.cohorts[tags.OfName(key, name)]
		}
		u.cohorts = append(u.cohorts, byName...)
		for _, image := range units.Images(i) {
			u.images[split] = append(u.images[split], o.Path(int(image)))
			delete(c.gone, tagged[image].Stored)
			for _, tag := range tagged[image].Likenesses {
				u.cohorts = append(u.cohorts, known.cohorts[tag]...)
				c.renamed = c.renamed || known.named[tag] && byName == nil
				delete(c.gone, tag)
			}
		}
		u.cohorts = slices.Compact(slices.Sorted(slices.Values(u.cohorts)))
	}
	return nil
}

// training returns the number of units with training images.
func (c *census) training() (n int) {
	for _, u := range c.units {
		if u.trains() {
			n++
		}
	}
	return n
}

// count returns the number of units with training images that a cohort may read.
func (c *census) count(number int) (n int) {
	for _, u := range c.units {
		if u.trains() && u.mayJoin(number) {
			n++
		}
	}
	return n
}

// largest returns the cohort to which most units belong; 1 if none belongs to any.
func (c *census) largest() int {
	sizes, largest := map[int]int{}, 1
	for _, u := range c.units {
		for _, number := range u.cohorts {
			sizes[number]++
		}
	}
	for number, size := range sizes {
		if size > sizes[largest] || size == sizes[largest] && number < largest {
			largest = number
		}
	}
	return largest
}

// images returns those that a cohort may read.
func (c *census) images(number int) dataset.Cohort {
	all := dataset.Cohort{}
	for _, u := range c.units {
		for split, paths := range u.images {
			if u.mayJoin(number) {
				all[split] = append(all[split], paths...)
			}
		}
	}
	return all
}
