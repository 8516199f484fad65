package coordinator

import (
	"cmp"
	"fmt"

	"github.com/dploda/dploda/coordinator/internal/core"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/fleet"
)

// A run may continue on another device type: after a stop, or when a cluster's workers change. Two types round the same
// contribution differently, so a sum must come from one type, or be split among types by the examples' own coins (see
// internal/core/kinds.go).
//
// A change of type cannot mix two types in one sum. The types belong to a fleet, and the coordinator begins a new
// core for each new fleet. An open Plan without a charge then keeps its nonce and its sample, but nothing that was
// computed for it.

// ComputedOn returns the device types that a run's newest Plan names; none before the first Plan.
func (s *Store) ComputedOn(run [16]byte) []string {
	r, _ := s.ledger.fsm.run(run)
	return ledger.KindsOf(r.Arithmetic)
}

// computeOn records the fleet's device types, and puts them into the core's config.
func (s *privatePhase) computeOn(cfg *core.Config) error {
	s.arithmetic, s.kinds = s.c.opt.Arithmetic, s.c.opt.Kinds
	if f, ok := s.Fleet.(fleet.Changing); ok && ledger.Arithmetic(f.Kinds()) != s.arithmetic {
		s.arithmetic, s.kinds = ledger.Arithmetic(f.Kinds()), nil
	}
	if s.kinds == nil && len(ledger.KindsOf(s.arithmetic)) > 1 {
		return fmt.Errorf("nothing says how fast workers of %s are, by which they would have to divide a step", s.arithmetic)
	}
	cfg.Kinds, cfg.Home, s.mixes = s.kinds, s.arithmetic, false
	if f, ok := s.Fleet.(fleet.Measured); ok {
		s.mixes = s.kinds == nil && f.Mixes()
		cfg.Mixes, cfg.Lanes = s.mixes, f.Lanes
	}
	if s.mixes { // each step has its own arithmetic
		s.arithmetic = cmp.Or(s.view().Arithmetic, s.arithmetic)
	}
	s.noteKinds()
	return nil
}

// noteKinds tells the user if the run was computed on other device types before.
func (s *privatePhase) noteKinds() {
	before := cmp.Or(s.c.computedOn, s.view().Arithmetic)
	if s.c.computedOn = s.arithmetic; before != "" && before != s.arithmetic {
		note := fmt.Sprintf("the run was computed on %s, and goes on on %s: its privacy is the same, its bits are of both", before, s.arithmetic)
		s.Log.Warn(note)
		s.Report(note)
	}
}
