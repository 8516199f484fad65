package runner

import (
	"cmp"
	"context"
	"errors"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/dpsgd"
	"github.com/dploda/dploda/internal/run/report/metrics"
	"github.com/dploda/dploda/internal/run/runner/rundata"
)

// fitStage runs the private phases on the training units, and saves what they released. It returns nil
// for a run that makes no images.
func fitStage(ctx context.Context, steps *privateSteps) (*model, error) {
	switch {
	case !steps.folder.Done(rundir.StageFit):
		if err := steps.fit(ctx); err != nil {
			return nil, err
		}
	case steps.spent != nil:
		view, err := steps.ledger.read(ctx)
		if err != nil {
			return nil, err
		}
		steps.spent(view)
	}
	if steps.Generative == nil {
		return nil, nil
	}
	return steps.models.load()
}

// privateSteps takes a run's steps on private images, for the fit and for the score. The fit and the score share one coordinator.
// A second coordinator would number its assignments from the start, and the workers would ignore them as stale.
type privateSteps struct {
	workspace
	id      ledger.RunID
	ledger  runLedger
	workers *workerPool
	models  modelSource

	data                 *rundata.Data // as in prepared
	postProcessOnWorkers bool
	spent                func(ledger.View) // RunOptions.Spent
	intercept            interceptor

	opened *admitted // set by open; nil before that, and after close
}

func newPrivateSteps(p *prepared, account runLedger, workers *workerPool) *privateSteps {
	return &privateSteps{
		workspace: p.workspace, id: p.runID(), ledger: account, workers: workers, models: p.models(),
		data: p.data, postProcessOnWorkers: p.identity.PostProcessOnWorkers,
		spent: p.opts.Spent, intercept: p.opts.intercept,
	}
}

// fit runs the phases on the training units.
func (s *privateSteps) fit(ctx context.Context) error {
	return s.take(ctx, rundir.StageFit, phase.Coordinator{})
}

// score runs the phases on the held-out units. models are those to test, as phase.Models encodes them.
func (s *privateSteps) score(ctx context.Context, models []byte) error {
	return s.take(ctx, stageScore, phase.Coordinator{Classifier: models})
}

// take brings a stage's phases to their end, saves what they released and marks the stage as done.
func (s *privateSteps) take(ctx context.Context, stage string, given phase.Coordinator) error {
	phases, learners, err := s.newPhases(stage, given)
	if err != nil {
		return err
	}
	c, err := s.open(ctx)
	if err != nil {
		return err
	}
	included, err := s.runPhases(ctx, c, phases, learners)
	if err != nil {
		return err
	}
	if err := s.save(ctx, included); err != nil {
		return err
	}
	if err := s.ledger.keep(c); err != nil {
		return err
	}
	if err := s.folder.FinishStage(stage); err != nil {
		return err
	}
	// The private steps are over after the score, or after the fit if the run has no score or left a phase out (see narrowTo).
	if stage == stageScore || !s.Scored() || len(included) < len(learners) {
		c.ResultsKept()
		s.close()
	}
	return nil
}

// open starts the workers and opens the ledger, the first time that it is called.
func (s *privateSteps) open(ctx context.Context) (*coordinator.Coordinator, error) {
	if s.opened == nil {
		var provide fleetProvider // stays nil without images: then the released steps are only replayed
		if s.data != nil {
			workers, err := s.workers.start(ctx)
			if err != nil {
				return nil, err
			}
			provide = workers.Provide
		}
		var err error
		if s.opened, err = s.ledger.open(ctx, provide); err != nil {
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
func (s *privateSteps) newPhases(stage string, given phase.Coordinator) (phases []coordinator.Phase, _ []phase.Learner, _ error) {
	heldOut := stage == stageScore
	units := s.countUnits(heldOut)
	given.TestMode = s.testMode
	mechanisms, learners, err := s.Learners(heldOut, given)
	for i, m := range mechanisms {
		phases = append(phases, coordinator.Phase{Mechanism: m, Examples: units, Learner: learners[i]})
		if s.intercept != nil {
			phases[i].Learner = s.intercept(m, learners[i])
		}
	}
	return phases, learners, err
}

// countUnits returns the number of held-out units if score is true, and else the number of training units.
func (s *privateSteps) countUnits(score bool) int {
	switch {
	case s.data == nil:
		return 0
	case score && s.data.Scored != nil:
		return s.data.Scored.Units.Len()
	}
	training, heldOut := s.Split(s.data.Train.Images, s.data.Train.Units)
	if score {
		return heldOut.Len()
	}
	return training.Len()
}

// runPhases takes phases to their end, and reports their progress. It returns the learners whose
// results the model includes.
func (s *privateSteps) runPhases(
	ctx context.Context, c *coordinator.Coordinator, phases []coordinator.Phase, learners []phase.Learner,
) (included []phase.Learner, _ error) {
	lines, err := s.folder.Metrics()
	if err != nil {
		return nil, err
	}
	events, _, err := metrics.OpenEvents(s.folder)
	if err != nil {
		return nil, errors.Join(err, lines.Close())
	}
	descent, _ := phase.Find[*dpsgd.Learner](learners)
	w := &watcher{workspace: s.workspace, id: s.id, spent: s.spent, metrics: lines, events: events, learner: descent, coordinator: c}
	for i := 0; i < len(phases) && err == nil; i++ {
		if err = c.Run(ctx, phases[i:i+1], w.observe); err != nil {
			break
		}
		run, _ := c.Ledger().Run(s.id)
		var include bool
		if include, err = finishShort(s.Plan, run, phases[i].Mechanism.Phase, learners[i]); include {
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

// save writes the learners' results into share/.
func (s *privateSteps) save(ctx context.Context, learners []phase.Learner) error {
	out := &phase.Output{Folder: s.folder, Recipe: s.models.newRecipe(), Device: s.drawnOn()}
	out.PostProcess = func(fit *phase.Fit) ([]byte, error) { return s.postProcess(ctx, fit) }
	for _, l := range learners {
		if err := l.Save(out); err != nil {
			return err
		}
	}
	return nil
}

// drawnOn returns the device type to record in the adapter, so that `dploda sample` can draw the run's own images
// again. It returns "" if no single type can be named.
func (s *privateSteps) drawnOn() string {
	kinds := s.ledger.computedOn()
	if len(kinds) != 1 || s.Spec.Sites != nil { // all sites must write the same adapter file
		return ""
	}
	return choice.Named(kinds[0])
}
