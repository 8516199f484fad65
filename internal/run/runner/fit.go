package runner

import (
	"cmp"
	"context"
	"errors"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/dpsgd"
	"github.com/dploda/dploda/internal/run/report/metrics"
)

// fitStage takes the private phases on the training units, and saves what they released. It returns nil
// for a run that makes no images.
func fitStage(ctx context.Context, p *prepared, steps *privateSteps) (*model, error) {
	switch {
	case !p.folder.Done(rundir.StageFinetune):
		if err := steps.take(ctx, rundir.StageFinetune, nil); err != nil {
			return nil, err
		}
		p.exec.deliverRemarks(p)
	case p.opts.Spent != nil:
		view, err := p.exec.readLedger(ctx, p)
		if err != nil {
			return nil, err
		}
		p.opts.Spent(view)
	}
	if p.Generative == nil {
		return nil, nil
	}
	return loadModel(p)
}

// privateSteps takes a run's steps on private images, for the fit and for the score. Both share one
// coordinator, since workers would ignore the generations of a second one as old.
type privateSteps struct {
	*prepared
	workers *workerPool
	opened  *admitted // while steps are to come; see open
}

// take brings a stage's phases to their end, saves what they released and marks the stage. scored is nil
// for the phases on the training units, and holds the models to test for those on the held-out units.
func (s *privateSteps) take(ctx context.Context, stage string, scored []byte) error {
	phases, learners, err := newPhases(s.prepared, scored)
	if err != nil {
		return err
	}
	c, err := s.open(ctx)
	if err != nil {
		return err
	}
	included, err := runPhases(ctx, s.prepared, c, phases, learners)
	if err != nil {
		return err
	}
	if err := saveLearners(ctx, s.prepared, s.workers, included); err != nil {
		return err
	}
	if err := s.exec.keepLedger(s.prepared, c); err != nil {
		return err
	}
	if err := s.folder.MarkDone(stage); err != nil {
		return err
	}
	if stage == stageScore || !s.Scored() || len(included) < len(learners) { // the last one: see narrowTo
		c.ResultsKept()
		s.close()
	}
	return nil
}

// open starts the workers and opens the ledger, the first time that it is called.
func (s *privateSteps) open(ctx context.Context) (*coordinator.Coordinator, error) {
	if s.opened == nil {
		var provide func(term uint64) (fleet.Fleet, error) // without images, released steps are only replayed
		if s.data != nil {
			workers, err := s.workers.start(ctx)
			if err != nil {
				return nil, err
			}
			provide = workers.Provide
		}
		var err error
		if s.opened, err = openCoordinator(ctx, s.prepared, provide); err != nil {
			return nil, err
		}
	}
	return s.opened.Coordinator, nil
}

func (s *privateSteps) close() {
	if s.opened != nil {
		s.opened.close()
		s.opened = nil
	}
}

// newPhases pairs a stage's mechanisms with their learners and units.
func newPhases(p *prepared, scored []byte) (phases []coordinator.Phase, _ []phase.Learner, _ error) {
	units := countUnits(p, scored != nil)
	mechanisms, learners, err := p.Learners(scored != nil, phase.Coordinator{TestMode: p.testMode(), Classifier: scored})
	for i, m := range mechanisms {
		phases = append(phases, coordinator.Phase{Mechanism: m, Examples: units, Learner: learners[i]})
		if p.opts.intercept != nil {
			phases[i].Learner = p.opts.intercept(m, learners[i])
		}
	}
	return phases, learners, err
}

// countUnits returns how many units the fit, or else the score, samples from.
func countUnits(p *prepared, score bool) int {
	switch {
	case p.data == nil:
		return 0
	case score && p.data.Scored != nil:
		return p.data.Scored.Units.Len()
	}
	training, heldOut := p.Split(p.data.Train.Images, p.data.Train.Units)
	if score {
		return heldOut.Len()
	}
	return training.Len()
}

// runPhases takes phases to their end, and reports their progress. It returns the learners whose
// results the model includes.
func runPhases(
	ctx context.Context, p *prepared, c *coordinator.Coordinator, phases []coordinator.Phase, learners []phase.Learner,
) (included []phase.Learner, _ error) {
	lines, err := p.folder.Metrics()
	if err != nil {
		return nil, err
	}
	events, _, err := metrics.OpenEvents(p.folder)
	if err != nil {
		return nil, errors.Join(err, lines.Close())
	}
	descent, _ := phase.Find[*dpsgd.Learner](learners)
	w := &watcher{prepared: p, metrics: lines, events: events, learner: descent, coordinator: c}
	for i := 0; i < len(phases) && err == nil; i++ {
		if err = c.Run(ctx, phases[i:i+1], w.observe); err != nil {
			break
		}
		run, _ := c.Ledger().Run(p.runID())
		var include bool
		if include, err = finishShort(p.Plan, run, phases[i].Mechanism.Phase, learners[i]); include {
			included = append(included, learners[i])
		}
	}
	w.end()
	if err == nil {
		last := phases[len(phases)-1].Mechanism
		w.record(last.Phase, last.Steps)
	}
	return included, cmp.Or(err, w.err, lines.Close(), events.Close())
}

// saveLearners writes the learners' results into share/.
func saveLearners(ctx context.Context, p *prepared, workers *workerPool, learners []phase.Learner) error {
	out := &phase.Output{Folder: p.folder, Recipe: newRecipe(p), Device: drawnOn(p)}
	out.PostProcess = func(fit *phase.Fit) ([]byte, error) { return postProcess(ctx, p, workers, fit) }
	for _, l := range learners {
		if err := l.Save(out); err != nil {
			return err
		}
	}
	return nil
}

// drawnOn returns the device type that the adapter names, for whoever wants the run's own images again.
func drawnOn(p *prepared) string {
	kinds := p.exec.computedOn(p)
	if len(kinds) != 1 || p.Spec.Sites != nil { // all sites have the same file
		return ""
	}
	return choice.Named(kinds[0])
}
