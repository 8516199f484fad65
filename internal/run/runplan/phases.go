package runplan

import (
	"iter"
	"slices"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/method"
	"github.com/dploda/dploda/internal/phase"
)

// Releases yields the mechanisms of a calibrated run, each with its phase.
func (r *Plan) Releases() iter.Seq2[phase.Phase, plan.Mechanism] {
	return func(yield func(phase.Phase, plan.Mechanism) bool) {
		left := r.Mechanisms
		for _, p := range r.Phases {
			for range p.About().Mechanisms {
				if !yield(p, left[0]) {
					return
				}
				left = left[1:]
			}
		}
	}
}

// Learners returns mechanisms with their learners in the initial state: of the phases on the held-out units if heldOut
// is true, and else of all other phases.
func (r *Plan) Learners(heldOut bool, c phase.Coordinator) (mechanisms []plan.Mechanism, _ []phase.Learner, _ error) {
	for p, m := range r.Releases() {
		if p.About().HeldOut() == heldOut {
			l, err := p.Learner(m.Total(), new(c))
			if err != nil {
				return nil, nil, err
			}
			mechanisms, c.Earlier = append(mechanisms, m), append(c.Earlier, l)
		}
	}
	return mechanisms, c.Earlier, nil
}

// HoldOut is the share of the units that a phase holds out; 0 if none does.
func (r *Plan) HoldOut() (share float64) {
	for _, p := range r.Phases {
		share = max(share, p.About().HoldOut)
	}
	return share
}

// Scored reports whether a phase tests the run's classifier on held-out units.
func (r *Plan) Scored() bool {
	return slices.ContainsFunc(r.Phases, func(p phase.Phase) bool { return p.About().HeldOut() })
}

// Training is the mechanism of DP-SGD, which every run has.
func (r *Plan) Training() plan.Mechanism { return r.Mechanisms[r.TrainerIndex] }

// Auxiliary are the other mechanisms with which Training shares the budget.
func (r *Plan) Auxiliary() []plan.Mechanism {
	others := slices.Concat(r.Mechanisms[:r.TrainerIndex], r.Mechanisms[r.TrainerIndex+1:])
	return slices.DeleteFunc(others, func(m plan.Mechanism) bool { return m.Parallel })
}

// Notes say what the config forgoes, and what its phases warn of.
func (r *Plan) Notes() (notes []string) {
	for _, m := range method.All {
		if m.Unused != nil {
			notes = append(notes, m.Unused(&r.Run))
		}
	}
	for _, p := range r.Phases {
		notes = append(notes, p.Forecast().Notes...)
	}
	return slices.DeleteFunc(notes, func(n string) bool { return n == "" })
}
