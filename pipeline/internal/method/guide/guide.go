// Package guide is the method that trains a linear classifier of fixed features under differential
// privacy, and steers what the network draws by its gradient.
package guide

import (
	"context"
	"errors"
	"fmt"

	"github.com/dploda/dploda/audit"
	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/model/classifier"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/sampler"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/worker"
	"github.com/dploda/dploda/worker/task"
)

const name = "guide"

// Method registers the phase.
var Method = phase.Method{New: newPhase, Format: &format, Audit: audited, Attack: audit.Attack{Name: name}}

type guide struct {
	phase.Info
	run *phase.Run
}

// maxBatch is the expected size of a step's Poisson sample, where there are more units.
const maxBatch = 16_000

func checkBase(base *pretrained.Base) error {
	if _, ok := colourSpaces[base.Traits.Image[0]]; !ok || base.Autoencoder != nil {
		return fmt.Errorf("a guide steers grey or RGB pixels, and base %s draws latents or other channels", base.Source)
	}
	return nil
}

func newPhase(r *phase.Run) (phase.Phase, error) {
	if r.Spec.Guide == nil {
		return nil, nil
	}
	if len(r.Classes) < 2 {
		return nil, errors.New("a guide tells classes apart, and there is one: leave the section guide out")
	}
	if err := checkBase(r.Base); err != nil {
		return nil, fmt.Errorf("%w: leave the section guide out", err)
	}
	return calibrate(r)
}

func calibrate(r *phase.Run) (phase.Phase, error) {
	steps := r.Spec.Guide.Steps
	epsilon, q := r.Spec.Guide.Share*r.Spec.Privacy.Epsilon, min(1, maxBatch/float64(r.Spec.Nominal()))
	z, err := account.Calibrate(epsilon, r.Spec.Privacy.Delta, q, steps+phase.SmallReserve, nil, r.Adjacency())
	if err != nil {
		return nil, fmt.Errorf("guide: calibrate the noise to ε %g: %w", epsilon, err)
	}
	m, err := plan.New(plan.Spec{
		Phase: name, SampleRate: q, Nominal: r.Spec.Nominal(), NoiseMultiplier: z,
		ClipNorm: 1, Dim: len(r.Classes) * rowSize, Steps: steps, Reserve: phase.SmallReserve,
	})
	if err != nil {
		return nil, fmt.Errorf("guide: %w", err)
	}
	return &guide{run: r, Info: phase.Info{
		Name: name, Mechanisms: []plan.Mechanism{m}, Epsilon: epsilon, Cheaper: "lower guide.share", File: file,
		Releases: file + " holds each class's noised count and noised means of the private images' features, and a classifier fitted to noised gradients, which steers the drawn images",
	}}, nil
}

// maxCached images keep their features between steps, in 5 kB each.
const maxCached = 60_000

func (p *guide) Task(m plan.Mechanism, w *phase.Worker) (worker.Task, error) {
	return p.task(newTraining(m, defaultSteering), w), nil
}

func (p *guide) task(t *training, w *phase.Worker) *task.Blocks {
	e := newExtractor(p.run.Base.Codec().Image, t.filters)
	cache := make([][]float32, w.Data.Len()) // an image belongs to one unit, and so to one thread
	return &task.Blocks{Mechanism: t.mechanism, Units: w.Units, Threads: w.Threads, SetState: t.SetState, Scatter: func(dst []float32, i int, touch func(from, to int)) {
		features := cache[i]
		if features == nil {
			features = e.features(w.Data.Image(i))
		}
		if i < maxCached {
			cache[i] = features
		}
		t.contribute(dst, features, w.Data.Label(i), touch)
	}}
}

func (p *guide) Learner(m plan.Mechanism, _ *phase.Coordinator) (phase.Learner, error) {
	return &phase.Fit{Estimator: newTraining(m, defaultSteering), Mechanism: m, File: file, Describe: func(recipe *results.Recipe, hash string) {
		recipe.AddFile(file, hash)
	}}, nil
}

func (p *guide) Report(_ context.Context, o *phase.Outcome) error {
	l, _ := sampler.First[*link](o.Generator)
	section := &results.Phase{Summary: l.Note(), EpsilonAlone: o.EpsilonAlone}
	if n := l.classes() - l.steered(); n > 0 {
		section.Summary += fmt.Sprintf(" It knows %d of the %d classes no better than chance, and leaves their images as they are.", n, l.classes())
	}
	if p.run.Baselines() {
		predicted := make([]int, o.Test.Len())
		for i := range predicted {
			predicted[i] = l.predict(o.Test.Image(i))
		}
		section.Ablations = []*results.Ablation{{
			TrainedOn: "the guide itself", Meaning: "A linear classifier of the real images, by its share of ε.", Accuracy: new(classifier.Accuracy(o.Test, predicted)),
		}}
	}
	o.Report.Phases[name] = section
	return nil
}

func (l *link) predict(pixels []uint8) int {
	x, _ := l.input(l.features(pixels))
	return argmax(l.logits(x))
}

func audited(r *phase.Run, steps int) error {
	r.Spec.Guide = &config.Guide{Share: 0.1, Steps: steps}
	return r.Add(phase.Method{New: calibrate})
}
