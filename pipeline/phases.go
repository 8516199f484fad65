package pipeline

import (
	"slices"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/worker"
)

// earlyPhase couples what a private phase before fine-tuning consists of. A run has those
// whose sections its config has.
type earlyPhase struct {
	name string
	// fit adds the phase's mechanism to the run, where the config has its section.
	fit func(*resolved) error
	// task is a worker's, and learner takes the released sums and fills the model.
	task    func(*taskFactory) worker.Task
	learner func(*resolved, *model) coordinator.Learner
	// save writes into share/ what the phase left in the model, and load reads it.
	save func(*run, *model, *results.Recipe) error
	load func(*run, *model) error
}

// earlyPhases are in the order in which runs take them. (A function, for theirs refer to it.)
func earlyPhases() []earlyPhase {
	return []earlyPhase{prototypesPhase, teacherPhase, clustersPhase}
}

// fitEarly adds the mechanisms of the early phases that the config has, and of its score.
func (r *resolved) fitEarly() error {
	for _, p := range earlyPhases() {
		if err := p.fit(r); err != nil {
			return err
		}
	}
	return r.fitScore()
}

// early are the phases that this run has before fine-tuning.
func (r *resolved) early() []earlyPhase {
	return slices.DeleteFunc(earlyPhases(), func(p earlyPhase) bool { return !r.has(p.name) })
}

func (r *resolved) has(phase string) bool { return r.mechanism(phase) != plan.Mechanism{} }

// mechanism is that of a phase; the zero value where the run has no such phase.
func (r *resolved) mechanism(phase string) plan.Mechanism {
	for _, m := range r.mechanisms {
		if m.Phase == phase {
			return m
		}
	}
	return plan.Mechanism{}
}

// trainingPhases is the number of mechanisms before that of a score, which is the last.
func (r *resolved) trainingPhases() int {
	if r.has(phaseScore) {
		return len(r.mechanisms) - 1
	}
	return len(r.mechanisms)
}

// finetune is the mechanism of DP-SGD, which every run has.
func (r *resolved) finetune() plan.Mechanism { return r.mechanisms[r.trainingPhases()-1] }

// descentPhase is the name of its phase.
func (r *resolved) descentPhase() string {
	if r.direct != nil {
		return phaseDirect
	}
	return phaseFinetune
}

// descends reports that a phase is that of DP-SGD.
func descends(phase string) bool { return phase == phaseFinetune || phase == phaseDirect }

// beside are the other phases' mechanisms.
func (r *resolved) beside() []plan.Mechanism {
	n := r.trainingPhases()
	return slices.Concat(r.mechanisms[:n-1], r.mechanisms[n:])
}
