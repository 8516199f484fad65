package runner

import (
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/runplan"
)

// finishShort lets the learner of a phase that ended short finish from what was released. If the
// result is useless and later phases would still spend, it stops the run.
func finishShort(r *runplan.Plan, view ledger.RunView, name string, l phase.Learner) error {
	i := slices.IndexFunc(view.Phases, func(p ledger.PhaseView) bool { return p.Mechanism.Phase == name })
	own := view.Phases[i]
	if !own.Short() {
		return nil
	}
	// An untrained adapter still draws from what earlier phases released.
	usable := i != r.TrainerIndex || slices.ContainsFunc(view.Phases[:i+1], released)
	if f, ok := l.(phase.Finisher); ok {
		usable = f.Finish()
	}
	later := view.Phases[i+1:]
	if own.Mechanism.Joint() && !slices.ContainsFunc(view.Phases, released) && !slices.ContainsFunc(later, maySpend) {
		return errors.New("another site has ended the joint run before its first step, so there is no model: propose a new run")
	}
	// A run whose later phases have released something goes on.
	if usable || !slices.ContainsFunc(later, maySpend) || slices.ContainsFunc(later, released) {
		return nil
	}
	cause, remedy := "crashes or a restore used up its charges", fmt.Sprintf("'dploda ledger close %s'", view.Admit.Run)
	if own.Mechanism.Joint() {
		cause, remedy = "a site withdrew or used up its charges", "'dploda sites withdraw CONFIG', which also tells the sites that still wait"
	}
	return fmt.Errorf("phase %s ended short, after %d of %d steps, because %s. That is too little for a useful result, so the run stops before it spends more: "+
		"return the rest of its budget with %s, and begin a new run", name, own.Commits, own.Mechanism.Steps, cause, remedy)
}

func released(p ledger.PhaseView) bool { return p.Commits > 0 }

func maySpend(p ledger.PhaseView) bool { return p.Charges < p.Mechanism.Charges() }
