package rundata

import (
	"errors"
	"slices"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/persons"
)

// Withdrawn tells whom no step may read. The zero value is nobody.
type Withdrawn struct {
	Register persons.Register
	Store    *tags.Store // has the key of the register's tags
}

// Nobody reports whether nobody has withdrawn.
func (w Withdrawn) Nobody() bool { return len(w.Register.Withdrawals) == 0 }

// TagUnits returns all units of the folder of some data from this source, marked as a run on the data reads them.
func (s Source) TagUnits(d *Data, key []byte, likenesses bool) ([]tags.Unit, error) {
	units, err := s.Reader.TagUnits(s.Spec.Data, s.Folder, key, likenesses, d.Sets()...)
	if err != nil {
		return nil, err
	}
	d.markConflicting(units)
	for n := range units {
		units[n].CountsOnce = s.Spec.Data.Copies == config.CopiesOnce
	}
	return units, nil
}

// LeaveOut returns the data of a run without the units of those who have withdrawn. id is zero for a new run.
func (w Withdrawn) LeaveOut(s Source, d *Data, id ledger.RunID) (*Data, error) {
	if w.Nobody() {
		return d, nil
	}
	rest, _, err := w.decide(s, d, id)
	return rest, err
}

// Remaining is LeaveOut for an admitted run that lacks some of its images. It returns nil unless all of these are of
// people who have withdrawn.
func (w Withdrawn) Remaining(s Source, d *Data, id ledger.RunID) (*Data, error) {
	if _, admitted := w.Register.Run(id); !admitted {
		return nil, nil
	}
	rest, verdict, err := w.decide(s, d, id)
	if verdict.Changed {
		return nil, nil
	}
	return rest, err
}

// decide leaves out whom the register names. Of its refusals for a new run it passes on only that about a withdrawal:
// the coordinator gives the others, with their remedies.
func (w Withdrawn) decide(s Source, d *Data, id ledger.RunID) (*Data, persons.Verdict, error) {
	_, admitted := w.Register.Run(id)
	units, err := s.TagUnits(d, w.Store.Key(), !admitted)
	if err != nil {
		return nil, persons.Verdict{}, err
	}
	name, cohort := domain.SplitCohort(s.Spec.Privacy.Domain)
	verdict, _ := persons.Decide(w.Register, persons.Run{ID: id, Domain: name, Cohort: cohort, Unmarked: true, Record: tags.Record{Units: units}})
	if r := verdict.Refusal; r != nil && r.Reason == persons.WithdrawnImage {
		return nil, verdict, inputs.NameOverlap(w.Store.Overlap(r, r.Images()), d.Sets()...)
	}
	var theirs [2][]int // of the training images, and of the scored ones
	for n, u := range units {
		for _, i := range u.Images {
			if verdict.Units[n].Withdrawn && !u.Unread && !i.PassedOver {
				theirs[i.Set] = append(theirs[i.Set], i.Index)
			}
		}
	}
	if theirs[0] != nil && len(theirs[0]) == d.Train.Images.Len() {
		return nil, verdict, errors.New("every unit of the training images has withdrawn")
	}
	slices.Sort(theirs[0])
	slices.Sort(theirs[1])
	return d.Without(theirs[0], theirs[1]), verdict, nil
}
