package runner

import (
	"context"
	"fmt"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/evaluate"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/setup/forecast"
	"github.com/dploda/dploda/internal/watch"
	"github.com/dploda/dploda/worker"
)

// evaluateTask is a worker's part of an evaluation.
func (f *taskFactory) evaluateTask() worker.Task {
	return struct {
		noSteps
		*evaluate.Task
	}{Task: &evaluate.Task{Run: &f.Run, Worker: phase.Worker{Data: f.data, Attributes: dataset.AttributesOf(f.data), Annotation: dataset.AnnotationsOf(f.data), Device: f.dev, Threads: f.threads}}}
}

// evaluation collects the trainings of classifiers that a report needs, for the
// workers to carry out together.
type evaluation struct {
	sets      map[string]dataset.Dataset
	trainings []evaluate.Training
	take      []func(*evaluate.Result)
}

func newEvaluation() *evaluation { return &evaluation{sets: map[string]dataset.Dataset{}} }

// add plans a training; take is given its result. images may be nil for a set
// that is there already, or for the real images.
func (e *evaluation) add(t evaluate.Training, images dataset.Dataset, take func(*evaluate.Result)) {
	if images != nil {
		e.sets[t.Set] = images
	}
	e.trainings, e.take = append(e.trainings, t), append(e.take, take)
}

// addScore plans a training that ends in one accuracy.
func (e *evaluation) addScore(t evaluate.Training, images dataset.Dataset, to **float64) {
	e.add(t, images, func(r *evaluate.Result) { *to = &r.Accuracy })
}

// trainClassifiers carries out what was planned.
func (r *run) trainClassifiers(ctx context.Context, e *evaluation) error {
	if len(e.trainings) == 0 {
		return nil
	}
	r.obs.Stage("train classifiers")
	progress := watch.Progress{Stage: "classifier", Unit: "steps"}
	for _, images := range forecast.WorkloadOf(r.Plan).Classifiers {
		progress.Total += images / r.Spec.Evaluate.Batch
	}
	var observing sync.Mutex
	steps, results := make([]int, len(e.trainings)), make([]*evaluate.Result, len(e.trainings))
	inputs := &evaluate.Inputs{Run: &r.Run, Sets: e.sets, Real: r.train, Test: r.test}
	preloaded := evaluate.Preload(e.sets)
	parameters, err := evaluate.EncodeSets(preloaded)
	if err != nil {
		return err
	}
	err = r.withFleet(ctx, phaseEvaluate, parameters, func(ctx context.Context, workers fleet.Fleet) error {
		g, ctx := errgroup.WithContext(ctx)
		for i, t := range e.trainings {
			c := evaluate.Config(&r.Run, 1)
			c.Pool, c.Observe = fleetPool{workers}, func(step, all int) {
				observing.Lock()
				defer observing.Unlock()
				progress.Done, steps[i] = progress.Done+step-steps[i], step
				if t.Epochs > 0 { // it is the only one, and longer than planned
					progress.Total = all
				}
				r.obs.Progress(progress)
			}
			if preloaded[t.Set] != nil || t.Set == evaluate.RealImages {
				c.Preloaded = string(t.JSON())
			}
			g.Go(func() (err error) {
				results[i], err = inputs.Resume(ctx, r.partial, t, c)
				return err
			})
		}
		return g.Wait()
	})
	if err != nil {
		return err
	}
	if progress.Done < progress.Total { // some ended early
		progress.Done = progress.Total
		r.obs.Progress(progress)
	}
	for i, result := range results {
		e.take[i](result)
	}
	return nil
}

// fitClassifier trains the first classifier until it fits the synthetic images. That costs only
// time, whereas the score of an undertrained one would waste ε.
func (r *run) fitClassifier(ctx context.Context) (trained *evaluate.Result, _ error) {
	t := evaluate.Training{Set: syntheticImages, First: r.synthetic.Len(), Network: r.Spec.Evaluate.Classifiers[0], Score: evaluate.ScoreReport, Keep: true}
	done := func() {}
	if r.hasWorkers() { // see measureSampling
		done = r.timings.Measure(stageClassifier)
	}
	for {
		e := newEvaluation()
		e.add(t, r.synthetic, func(result *evaluate.Result) { trained = result })
		if err := r.trainClassifiers(ctx, e); err != nil {
			return nil, err
		}
		if t.Epochs = evaluate.Longer(trained.Report, r.synthetic, r.Spec.Evaluate.Batch); t.Epochs == 0 {
			if !r.replaced {
				done()
			}
			return trained, nil
		}
		r.obs.Note(fmt.Sprintf("the classifier gets only %.1f %% of its synthetic training images right: training it again for %d epochs", 100**trained.Report.Fit, t.Epochs))
	}
}

// fleetPool makes a classifier.Pool of a run's workers.
type fleetPool struct{ fleet.Fleet }

func (p fleetPool) Size() int { return len(p.Fleet.(fleet.Measured).Devices()) }

func (p fleetPool) Do(ctx context.Context, piece []byte) ([]byte, error) {
	return p.Work(ctx, phaseEvaluate, piece)
}
