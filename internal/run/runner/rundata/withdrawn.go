package rundata

import (
	"errors"
	"slices"

	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs"
)

// Withdrawn are the people whom no step may read, as tags.Withdrawn returns them. The zero value is nobody.
type Withdrawn struct {
	People tags.People
	Store  *tags.Store
}

// TagUnits returns the units of data from this source.
func (s Source) TagUnits(d *Data, key []byte, likenesses bool) ([]tags.Unit, error) {
	return s.Reader.TagUnits(s.Spec.Data, s.Folder, key, likenesses, d.Sets()...)
}

// LeaveOut returns d without the units of the people, and the units that are left. These are nil if nobody has withdrawn.
func (w Withdrawn) LeaveOut(s Source, d *Data) (*Data, []tags.Unit, error) {
	if len(w.People) == 0 {
		return d, nil, nil
	}
	units, err := s.TagUnits(d, w.Store.Key(), true)
	if err != nil {
		return nil, nil, err
	}
	if shared := w.People.Strangers(units); len(shared) > 0 {
		return nil, nil, inputs.NameOverlap(w.Store.Overlap(tags.ErrSharedImage, shared), d.Sets()...)
	}
	var theirs [2][]int // of the training images, and of the scored ones
	units = slices.DeleteFunc(units, func(u tags.Unit) bool {
		if !w.People.Has(u) {
			return false
		}
		for _, i := range u.Images {
			theirs[i.Set] = append(theirs[i.Set], i.Index)
		}
		return true
	})
	if theirs[0] != nil && len(theirs[0]) == d.Train.Images.Len() {
		return nil, nil, errors.New("every unit of the training images has withdrawn")
	}
	slices.Sort(theirs[0])
	slices.Sort(theirs[1])
	return d.Without(theirs[0], theirs[1]), units, nil
}

// Remaining is Data.AsBegun for a folder from which the images of the people may have been erased. record is the
// run's own. It returns nil unless every other unit is whole.
func (w Withdrawn) Remaining(s Source, d *Data, id *rundir.Identity, record tags.Record) (*Data, error) {
	if len(w.People) == 0 {
		return nil, nil
	}
	rest, units, err := w.LeaveOut(s, d.WithoutAdded(id))
	if err != nil || !w.People.LeaveOnly(record, units) {
		return nil, err
	}
	return rest, nil
}
