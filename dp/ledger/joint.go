package ledger

import (
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/dp/plan"
)

// Roster names the sites of a run with joint phases (plan.Mechanism.Joint).
type Roster struct {
	Sites     []string
	Self      int  // this ledger's, among Sites
	Agreement Hash // of the settings and keys that all have approved
}

// Send fixes the site's summand for a step: the noised sum of a charged Plan, which is stored masked under the hash
// Blob. No other Plan of the step can follow, unless an Exclude comes first. If two summands of one site entered
// two totals, subtracting the totals would cancel the other sites' noise.
type Send struct {
	Run    RunID
	Prev   Hash
	Plan   PlanID
	Charge ChargeID
	Blob   Hash
}

func (e Send) head() (byte, RunID, Hash) { return kindSend, e.Run, e.Prev }
func (e Send) validate() error           { return nil }

func (e Send) appendFields(b []byte) []byte {
	return slices.Concat(b, e.Plan[:], e.Charge[:], e.Blob[:])
}

// Bind names the one attempt under whose masks the summand of a Send leaves the site. Attempt is a hash of the ids
// of all sites' charges, so a site that was rolled back and has drawn another summand gets other masks.
type Bind struct {
	Run     RunID
	Prev    Hash
	Plan    PlanID
	Attempt Hash
}

func (e Bind) head() (byte, RunID, Hash) { return kindBind, e.Run, e.Prev }

func (e Bind) validate() error {
	if e.Attempt == (Hash{}) {
		return errors.New("a summand is bound to no attempt")
	}
	return nil
}

func (e Bind) appendFields(b []byte) []byte { return slices.Concat(b, e.Plan[:], e.Attempt[:]) }

// Joint reports whether the run has joint phases, and so a Roster.
func (e Admit) Joint() bool { return slices.ContainsFunc(e.Phases, plan.Mechanism.Joint) }

func (e Admit) validateRoster() error {
	r := e.Roster
	switch {
	case e.Joint() != (r != nil):
		return errors.New("a run names its sites if and only if it has joint phases")
	case r == nil:
		return nil
	case e.TestMode:
		return errors.New("a joint run has no test mode: the other sites count on its noise")
	case r.Self < 0 || r.Self >= len(r.Sites):
		return errors.New("a ledger's own site is not among those of its run")
	}
	trusted := e.Phases[0].Trusted
	for _, m := range e.Phases {
		if m.Joint() && (m.Sites != len(r.Sites) || m.Trusted != trusted) {
			return fmt.Errorf("phase %q has other sites than its run, whose joint phases come first", m.Phase)
		}
		if !m.Joint() {
			trusted = 0
		}
	}
	for i, name := range r.Sites {
		if err := validName("site", name); err != nil {
			return err
		}
		if slices.Contains(r.Sites[:i], name) {
			return fmt.Errorf("two sites of a run are called %q", name)
		}
	}
	return nil
}

func (r *Roster) appendFields(b []byte) []byte {
	if r == nil {
		return b
	}
	b = append(b, byte(len(r.Sites)))
	for _, name := range r.Sites {
		b = appendName(b, name)
	}
	return append(append(b, byte(r.Self)), r.Agreement[:]...)
}

func (r *reader) roster() *Roster {
	roster := &Roster{Sites: make([]string, r.byte())}
	for i := range roster.Sites {
		roster.Sites[i] = r.name()
	}
	roster.Self, roster.Agreement = int(r.byte()), Hash(r.take(32))
	return roster
}

// ErrRestoredJoint refuses a step that the lost ledger may have sent.
var ErrRestoredJoint = errors.New("a site whose ledger was restored cannot go on with the others, since it lacks steps that they may have taken")

// mayPlanJoint refuses a Plan that could give this site a second summand for one step and roster; see Send. After a
// Restore, the lost entries may have held the first.
func (r *run) mayPlanJoint() error {
	switch {
	case len(r.restores) > 0:
		return ErrRestoredJoint
	case r.open != nil && r.open.sent && !r.stale():
		return errors.New("the summand of the open plan may have been sent; it is sent again, not replaced")
	}
	return nil
}

var errStalePlan = errors.New("a summand that was drawn for a larger roster is sent")

func (r *run) send(e Send) error {
	switch {
	case r.open == nil || r.open.id != e.Plan || !r.open.charged || r.open.charge != e.Charge:
		return errors.New("a summand is sent without the charge of its plan")
	case r.stale():
		return errStalePlan
	case !r.mechanism().Joint():
		return errors.New("a summand is sent in a phase of one site")
	case r.open.sent:
		return errors.New("a second summand of one plan")
	}
	r.open.sent = true
	return nil
}

func (r *run) bind(e Bind) error {
	switch {
	case r.open == nil || r.open.id != e.Plan || !r.open.sent:
		return errors.New("a summand is bound to an attempt before its Send")
	case r.stale():
		return errStalePlan
	case r.open.attempt != Hash{}:
		return errors.New("a summand is bound to a second attempt")
	}
	r.open.attempt = e.Attempt
	return nil
}
