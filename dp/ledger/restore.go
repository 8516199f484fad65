package ledger

import (
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/dp/plan"
)

// Restore records that the ledger's entries after Prev were lost, that they held at most Charges charges of a
// phase, and that the run goes on from Prev under a new secret.
//
// A Restore is accepted even if the phase has fewer charges left. The lost charges may have been made, so refusing
// to count them would understate ε. For example, if 10 charges are left and 25 may have been lost, all 25 count.
// The 15 beyond the reserve stay visible in the ledger, and must be paid from the domain's budget before any later
// run is admitted.
//
// An entry counts for one phase. The entries of one restoration have the same
// Incarnation.
type Restore struct {
	Run   RunID
	Prev  Hash
	Phase string // not complete, nor before a complete one
	// Charges is the largest number of charges that may have been made after Prev
	// and are not in this ledger.
	Charges     uint64
	Incarnation Incarnation
	Reason      string
}

// Incarnation names what a run is between two restorations; it is random. Each
// has a run secret of its own, so that no sample is drawn twice.
type Incarnation [16]byte

// maxLost keeps counts of charges far below their overflow.
const maxLost = 1 << 32

func (e Restore) validate() error {
	if err := validName("phase", e.Phase); err != nil {
		return err
	}
	switch {
	case e.Charges > maxLost:
		return fmt.Errorf("a restoration counts at most %d lost charges", uint64(maxLost))
	case e.Incarnation == (Incarnation{}):
		return errors.New("a restoration has no incarnation")
	}
	return validName("reason of a restoration", e.Reason)
}

func (r *run) restore(e Restore) error {
	i := slices.IndexFunc(r.admit.Phases, func(m plan.Mechanism) bool { return m.Phase == e.Phase })
	last := len(r.restores) - 1
	switch {
	case i < 0:
		return fmt.Errorf("run %s has no phase %q", e.Run, e.Phase)
	case r.phases[i].done:
		return fmt.Errorf("phase %q is complete: no charge of it can have followed", e.Phase)
	case slices.ContainsFunc(r.restores, func(o Restore) bool { return o.Incarnation == e.Incarnation }) && r.restores[last].Incarnation != e.Incarnation:
		return errors.New("a restoration's incarnation was used before in this run")
	}
	if e.Charges > 0 {
		r.domain.beginCharging()
	}
	p := &r.phases[i]
	p.charges += int(e.Charges)
	p.lost += int(e.Charges)
	p.restored = true
	r.restores = append(r.restores, e)
	// What was planned or committed last may have gone on in the lost ledger.
	r.open, r.last = nil, nil
	return nil
}
