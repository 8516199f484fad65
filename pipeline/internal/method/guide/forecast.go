package guide

import (
	"context"
	"fmt"

	"github.com/dploda/dploda/internal/bench"
	"github.com/dploda/dploda/pipeline/internal/phase"
)

// The least units over the noise multiplier, in all and in an average class. With fewer, the noise
// in the features' mean is as large as what tells images apart.
const minSignal, minClassSignal = 300, 20

func (p *guide) batch() float64 { return p.Mechanisms[0].SampleRate() * float64(p.run.Spec.Nominal()) }

func (p *guide) affordable() bool {
	return p.batch()/p.Mechanisms[0].NoiseMultiplier() >= float64(max(minSignal, minClassSignal*len(p.run.Classes)))
}

// details is what `dploda plan --json` says.
type details struct {
	Epsilon float64 `json:"epsilon"` // alone, its reserve included
	Sigma   float64 `json:"noise_multiplier"`
}

func (p *guide) Forecast() phase.Forecast {
	const passes = 15 // about what steering an image costs, in forward passes of the features
	m, spec := p.Mechanisms[0], p.run.Spec
	visits, cached := p.batch()*float64(m.Steps), min(spec.Nominal(), maxCached)
	misses := cached + int(visits*float64(spec.Nominal()-cached)/float64(spec.Nominal()))
	f := phase.Forecast{
		Summary: fmt.Sprintf("guide: %g of each ε below by itself; a classifier that steers the images", spec.Guide.Share),
		Details: details{p.Epsilon, m.NoiseMultiplier()},
		Work: []phase.Work{
			{Name: "guide's features", Images: misses, PerSample: passes, Step: p.timeFeatures},
			{Name: name, Images: int(visits), Step: p.timeStep},
		},
	}
	if !p.affordable() {
		f.Notes = []string{fmt.Sprintf("WARNING: %s are too few for a guide at this ε: raise guide.share, or leave the section out", p.run.Units(spec.Nominal()))}
	}
	return f
}

func (p *guide) timeFeatures(_ context.Context, w *phase.Worker) (*bench.Step, error) {
	e := newExtractor(p.run.Base.Codec().Image, randomFilters())
	return &bench.Step{Images: 1, Run: func(context.Context) error {
		e.features(w.Data.Image(0))
		return nil
	}}, nil
}

func (p *guide) timeStep(ctx context.Context, w *phase.Worker) (*bench.Step, error) {
	m := p.Mechanisms[0]
	step := phase.Step(p.task(newTraining(m, defaultSteering), w), m, w.Data.Len()/4)
	return step, step.Run(ctx) // fills the cache
}
