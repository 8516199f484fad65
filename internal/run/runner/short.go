package runner

import (
	"fmt"
	"slices"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/run/runplan"
)

// This file makes the best of phases that ended short: their charges were used up, or the run was closed.

// finishShort lets the learner of a phase that ended short finish from the steps that were released, and reports
// whether the model is to include the result. It returns an error if the result is useless and later phases would still
// spend ε on top of it.
func finishShort(r *runplan.Plan, run ledger.RunView, name string, l phase.Learner) (include bool, _ error) {
	i := slices.IndexFunc(run.Phases, func(p ledger.PhaseView) bool { return p.Mechanism.Phase == name })
	own, later := run.Phases[i], run.Phases[i+1:]
	if !own.Short() {
		return true, nil
	}
	spends := !run.Closed && slices.ContainsFunc(later, maySpend)
	if !spends && (run.Closed || own.Mechanism.Joint()) && !slices.ContainsFunc(run.Phases, released) {
		return false, fmt.Errorf("run %s was ended before its first step was released, so there is no model: begin a new run",
			run.Admit.Run)
	}
	// An untrained adapter still draws from what earlier phases released.
	usable := i != r.TrainerIndex || slices.ContainsFunc(run.Phases[:i+1], released)
	if f, ok := l.(phase.Finisher); ok {
		usable = f.Finish()
	}
	switch {
	case usable, slices.ContainsFunc(later, released): // later phases have built on this one
		return true, nil
	case !spends:
		return !phaseOf(r, name).Dispensable, nil
	}
	return false, fmt.Errorf("phase %s ended short, after %d of %d steps, because crashes or a restore used up its "+
		"charges. That is too little for a useful result, so the run stops before it spends more: return the rest of "+
		"its budget with %s. Then begin a new run, or start this one again for the model of what it has released",
		name, own.Commits, own.Mechanism.Steps, closeCommand(run))
}

func released(p ledger.PhaseView) bool { return p.Commits > 0 }

func maySpend(p ledger.PhaseView) bool { return p.Charges < p.Mechanism.Charges() }

// phaseOf describes the phase that a mechanism belongs to.
func phaseOf(r *runplan.Plan, mechanism string) phase.Info {
	for p, m := range r.Releases() {
		if m.Phase == mechanism {
			return p.About()
		}
	}
	return phase.Info{}
}

// narrowTo removes from the plan the phases whose files the model lacks, because they ended short (see finishShort).
// Such a run can spend no more ε, so the score is removed too. m may be nil.
func narrowTo(w workspace, m *model) workspace {
	omitted := func(own phase.Phase) bool { return own.About().File != "" && m.files[own.About().File] == nil }
	if m == nil || !slices.ContainsFunc(w.Phases, omitted) {
		return w
	}
	w = w.withoutPhases(func(own phase.Phase) bool { return omitted(own) || own.About().HeldOut() })
	if m.Regions() == nil {
		w.Regions = regions.Schema{}
	}
	return w
}

// withoutPhases returns the workspace with a copy of the plan that lacks some phases.
func (w workspace) withoutPhases(omit func(phase.Phase) bool) workspace {
	w.Plan = new(*w.Plan)
	w.Phases = slices.DeleteFunc(slices.Clone(w.Phases), omit)
	return w
}
