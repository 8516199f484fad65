package domain

import (
	"fmt"

	"github.com/dploda/dploda/dp/ledger"
)

// TryFinish takes a run to its end on a copy of a ledger, assuming that no crash wastes a charge. The copy then
// shows the least that will be spent when a later run is admitted.
func TryFinish(trial *ledger.Machine, id ledger.RunID) error {
	for {
		r, ok := trial.Run(id)
		if !ok {
			return fmt.Errorf("the ledger does not know run %s", id)
		}
		if r.Closed || r.Complete() {
			return nil
		}
		if err := Try(trial, nextEntry(r, trial.Head())); err != nil {
			return err
		}
	}
}

func nextEntry(r ledger.RunView, prev ledger.Hash) ledger.Entry {
	fresh := [16]byte(prev[:16]) // the chain's head gives an id that no earlier nonce or charge has
	id, p, open := r.Admit.Run, r.Phases[r.Current()], r.Open
	if open != nil && open.Stale {
		open = nil // its step is planned again
	}
	switch {
	case open != nil && open.Charged && r.Mechanism(r.Current()).Joint() && !open.Sent:
		return ledger.Send{Run: id, Prev: prev, Plan: open.ID, Charge: open.Charge}
	case open != nil && open.Charged:
		return ledger.Commit{Run: id, Prev: prev, Plan: open.ID, Charge: open.Charge, PrevState: open.Plan.State, NewState: open.Plan.State}
	case p.Commits == p.Mechanism.Steps || p.Short():
		return ledger.Complete{Run: id, Prev: prev, Phase: p.Mechanism.Phase}
	case open != nil:
		return ledger.Charge{Run: id, Prev: prev, Plan: open.ID, Charge: fresh}
	}
	return ledger.Plan{Run: id, Prev: prev, Phase: p.Mechanism.Phase, Step: uint64(p.Commits), Nonce: fresh, Arithmetic: "trial", State: p.State}
}
