package runner

import (
	"errors"
	"fmt"
	"time"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/format/tfevents"
	"github.com/dploda/dploda/internal/phase/dpsgd"
	"github.com/dploda/dploda/internal/run/report/metrics"
	"github.com/dploda/dploda/internal/system/watch"
)

// watcher turns the coordinator's progress into metrics and what a person
// sees: released values, settings and smoothed rates only.
type watcher struct {
	workspace
	id          ledger.RunID
	spent       func(ledger.View) // RunOptions.Spent
	metrics     *rundir.Metrics
	events      *tfevents.File
	eventsLate  bool // the events file lacks a step; metrics.OpenEvents adds it next time
	learner     *dpsgd.Learner
	coordinator *coordinator.Coordinator
	spending    *spending
	meter       *watch.Meter
	phase       string
	from        int          // the phase's step at which this process began to watch it
	seen        metrics.Line // of the last step that was observed
	note        string
	idle        bool // the last progress said that too few workers were ready
	endPhase    func()
	err         error
}

func (w *watcher) observe(p coordinator.Progress) {
	if p.Phase != w.phase {
		w.begin(p)
	}
	w.clock(p)
	if p.Note != "" && p.Note != w.note {
		w.obs.Note(p.Note)
	}
	if w.idle && !p.Idle && p.Workers > 0 {
		w.obs.Note("the workers are ready")
	}
	w.note, w.idle = p.Note, p.Idle
	epsilon, err := w.epsilon()
	if err != nil {
		w.err = err
		return
	}
	progress := watch.Progress{Stage: p.Phase, Done: p.Step, Total: p.Steps, Unit: "steps", Waiting: p.Note}
	if epsilon != nil {
		progress.Epsilon, progress.Budget = *epsilon, w.Spec.Privacy.Epsilon
	}
	line := metrics.Line{Phase: p.Phase, PhaseStep: p.Step, Charges: p.Charges, Epsilon: epsilon, Workers: p.Workers}
	if p.Phase == w.Training().Phase {
		if w.learner != nil {
			line.Stats = w.learner.Stats()
		}
		progress.Loss = line.LossSmoothed
		w.meter.Advance(&progress, w.Spec.Finetune.Batch)
		line.Rate = progress.Rate
	}
	w.obs.Progress(progress)
	w.seen = line
	w.record(p.Phase, p.Committed)
}

func (w *watcher) begin(p coordinator.Progress) {
	w.end()
	w.phase, w.from = p.Phase, p.Step
	w.meter = watch.NewMeter(time.Now, p.Step)
	w.obs.Stage(p.Phase)
	for _, own := range w.Phases {
		if i := own.About(); i.Note != "" && i.Mechanisms[0].Phase == p.Phase && p.Step < p.Steps {
			w.obs.Note("  " + i.Note)
		}
	}
}

// clock stops the phase's time and rate while too few workers are ready. A new worker first reads all private images,
// and the time that takes would reveal their number. A follower cannot see the workers, so its clock starts with the
// first step that it hears of.
func (w *watcher) clock(p coordinator.Progress) {
	switch idle := p.Idle || p.Workers == 0 && p.Step == w.from; {
	case idle:
		w.end()
	case w.endPhase == nil:
		w.endPhase = w.timings.Measure(p.Phase)
		w.meter = watch.NewMeter(time.Now, p.Step)
	}
}

// end stops the running phase's clock.
func (w *watcher) end() {
	if w.endPhase != nil {
		w.endPhase()
		w.endPhase = nil
	}
}

// epsilon returns what the ledger was charged so far; nil in test mode.
func (w *watcher) epsilon() (*float64, error) {
	all := w.coordinator.Ledger()
	if w.spent != nil {
		w.spent(all)
	}
	view, ok := all.Run(w.id)
	if !ok {
		return nil, fmt.Errorf("the ledger does not know this run")
	}
	return w.epsilonOf(view)
}

// epsilonOf returns the ε of the charges in view; nil in test mode.
func (w *watcher) epsilonOf(view ledger.RunView) (*float64, error) {
	if w.testMode {
		return nil, nil
	}
	if w.spending == nil {
		var err error
		if w.spending, err = newSpending(view.Admit.Budget.Delta(), w.Adjacency()); err != nil {
			return nil, err
		}
	}
	epsilon, err := w.spending.epsilon(view)
	return &epsilon, err
}

// record appends a line to metrics.jsonl for each step that lacks one, up to the step committed of the given phase.
// Lines are missing if the process was killed before it wrote them, or if another replica led those steps.
func (w *watcher) record(phase string, committed int) {
	view, ok := w.coordinator.Ledger().Run(w.id)
	if !ok {
		w.err = errors.New("the ledger does not know this run")
		return
	}
	var before uint64 // steps of the earlier phases
	for i, m := range w.Mechanisms {
		steps := view.Phases[i].Commits
		if m.Phase == phase {
			steps = min(steps, committed)
		}
		for step := int(max(w.metrics.Last(), before)-before) + 1; step <= steps; step++ {
			line := w.seen
			if line.Phase != m.Phase || line.PhaseStep != step {
				if line, ok = w.missed(view, i, step, w.coordinator.Charged(m.Phase, step)); !ok {
					continue
				}
			}
			if stats := w.learner.StatsAt(step); i == w.TrainerIndex && stats != nil {
				line.Stats = *stats
			}
			err := w.metrics.Append(before+uint64(step), line) // on a full disk Append keeps the line for later, and Close reports the error
			if w.eventsLate = w.eventsLate || err != nil; !w.eventsLate {
				w.eventsLate = w.events.Append(metrics.Numbered{Step: before + uint64(step), Line: line}.Event()) != nil
			}
		}
		if before += uint64(m.Steps); m.Phase == phase {
			return
		}
	}
}

// missed rebuilds the line of a step that this process did not observe, from the ledger and the learner's history. ok
// is false if the history lacks the step.
func (w *watcher) missed(view ledger.RunView, phase, step, charges int) (line metrics.Line, ok bool) {
	line.Phase, line.PhaseStep, line.Charges = w.Mechanisms[phase].Phase, step, charges
	if phase == w.TrainerIndex && w.Network != nil && w.learner.StatsAt(step) == nil {
		return line, false // the checkpoint had no history
	}
	var err error
	if line.Epsilon, err = w.epsilonOf(afterCharges(view, phase, charges)); err != nil {
		w.err = err
	}
	return line, err == nil
}
