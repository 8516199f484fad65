package runner

import (
	"context"
	"fmt"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/run/evaluate"
	"github.com/dploda/dploda/internal/run/runner/tasks"
	"github.com/dploda/dploda/internal/system/watch"
)

// syntheticImages names the run's own images as a training set.
const syntheticImages = "synthetic"

// trainings collects the classifiers that the workers are to train together.
type trainings struct {
	sets map[string]dataset.Dataset
	list []evaluate.Training
	take []func(*evaluate.Result)
}

func newTrainings(synthetic dataset.Dataset) *trainings {
	return &trainings{sets: map[string]dataset.Dataset{syntheticImages: synthetic}}
}

// add plans a training, whose result is passed to take. images is nil if t.Set names the real images or a set that was
// added before.
func (b *trainings) add(t evaluate.Training, images dataset.Dataset, take func(*evaluate.Result)) {
	if images != nil {
		b.sets[t.Set] = images
	}
	b.list = append(b.list, t)
	b.take = append(b.take, take)
}

// addScore plans a training that ends in one accuracy.
func (b *trainings) addScore(t evaluate.Training, images dataset.Dataset, to **float64) {
	b.add(t, images, func(r *evaluate.Result) { *to = &r.Accuracy })
}

// train has the workers carry out the trainings of b. The argument in holds the settings and the real images; steps is
// the forecast number of steps, for the progress bar.
func (d *dispatcher) train(ctx context.Context, in evaluate.Inputs, b *trainings, steps int) error {
	if len(b.list) == 0 {
		return nil
	}
	d.obs.Stage("train classifiers")
	in.Sets = b.sets
	preloaded := evaluate.Preload(b.sets)
	parameters, err := evaluate.EncodeSets(preloaded)
	if err != nil {
		return err
	}
	progress := &trainingProgress{obs: d.obs, total: steps, steps: make([]int, len(b.list))}
	trained := make([]*evaluate.Result, len(b.list))
	err = d.withFleet(ctx, tasks.PhaseEvaluate, parameters, func(workers fleet.Measured) error {
		recorded, err := d.newEvaluators(ctx, workers)
		if err != nil {
			return err
		}
		g, ctx := errgroup.WithContext(ctx)
		for i, t := range b.list {
			c := evaluate.Config(in.Run, 1)
			c.Pool = fleetPool{recorded, tasks.PhaseEvaluate}
			c.Observe = func(step, all int) { progress.advance(i, step, all) }
			if preloaded[t.Set] != nil || t.Set == evaluate.RealImages {
				c.Preloaded = string(t.JSON())
			}
			g.Go(func() (err error) {
				trained[i], err = in.Resume(ctx, d.partial, t, c)
				return err
			})
		}
		return g.Wait()
	})
	if err != nil {
		return err
	}
	progress.end()
	for i, result := range trained {
		b.take[i](result)
	}
	return nil
}

// fitClassifier trains the first classifier until it fits the synthetic images. That costs only
// time, whereas the score of an undertrained one would waste ε.
func (d *dispatcher) fitClassifier(
	ctx context.Context, in evaluate.Inputs, synthetic dataset.Dataset,
) (*evaluate.Result, error) {
	t := evaluate.Training{
		Set: syntheticImages, First: synthetic.Len(), Network: string(evaluate.Config(in.Run, 1).Network),
		Score: evaluate.ScoreReport, Keep: true,
	}
	for {
		var trained *evaluate.Result
		b := newTrainings(synthetic)
		b.add(t, nil, func(result *evaluate.Result) { trained = result })
		if err := d.train(ctx, in, b, 0); err != nil {
			return nil, err
		}
		if t.Epochs = evaluate.Longer(trained.Report, synthetic, in.Run.Spec.Evaluate.Batch); t.Epochs == 0 {
			return trained, nil
		}
		d.obs.Note(fmt.Sprintf("the classifier gets only %.1f %% of its synthetic training images right: "+
			"training it again for %d epochs", 100**trained.Report.Fit, t.Epochs))
	}
}

// trainingProgress reports the steps of several trainings as one count.
type trainingProgress struct {
	obs watch.Observer

	mu          sync.Mutex
	steps       []int // done so far, by training
	done, total int
}

func (t *trainingProgress) advance(training, step, of int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.done += step - t.steps[training]
	t.steps[training] = step
	if len(t.steps) == 1 { // a single training's own total is better than the forecast
		t.total = of
	}
	t.report()
}

// end completes the count of trainings that stopped early.
func (t *trainingProgress) end() {
	if t.done < t.total {
		t.done = t.total
		t.report()
	}
}

func (t *trainingProgress) report() {
	t.obs.Progress(watch.Progress{Stage: "classifier", Done: t.done, Total: t.total, Unit: "steps"})
}

// fleetPool adapts a run's workers to classifier.Pool and phase.Pool.
type fleetPool struct {
	workers fleet.Measured
	phase   string
}

func (p fleetPool) Size() int { return len(p.workers.Devices()) }

func (p fleetPool) Do(ctx context.Context, piece []byte) ([]byte, error) {
	return p.workers.Work(ctx, p.phase, piece)
}
