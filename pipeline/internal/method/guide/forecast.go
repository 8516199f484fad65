package guide

import (
	"context"
	"fmt"

	"github.com/dploda/dploda/internal/bench"
	"github.com/dploda/dploda/pipeline/internal/phase"
)

// details is what `dploda plan --json` says.
type details struct {
	Epsilon float64 `json:"epsilon"` // alone, its reserve included
	Sigma   float64 `json:"noise_multiplier"`
}

func (p *guide) Forecast() phase.Forecast {
	f := p.cost()
	f.Summary = fmt.Sprintf("guide: %g of each ε below by itself; texture statistics and a classifier, which steer the images", p.run.Spec.Guide.Share)
	f.Details = details{p.Epsilon, p.Mechanisms[0].NoiseMultiplier()}
	f.ClassSignal = p.run.ClassSignal(p.Mechanisms[0])
	return f
}

// cost forecasts time and memory.
func (p *guide) cost() phase.Forecast {
	const (
		steerCost  = 2.5 // of a step of steering, in forward passes
		cachedCost = 0.3 // of an image whose features are cached, in forward passes on a thumbnail
	)
	m, spec, s := p.Mechanisms[0], p.run.Spec, p.settings
	small := float64(s.Thumbnail[0]*s.Thumbnail[1]) / float64(s.Image[1]*s.Image[2])
	steps := float64(small * float64(s.Steering.Prepare.Steps+s.Steering.Finish.Steps))
	if small < 1 {
		steps += float64(s.Steering.Enlarge.Steps)
	}
	batch, nominal := p.run.Batch(m), float64(spec.Nominal())
	cached, visits := min(nominal, float64(phase.CacheBytes/(m.Dim/s.Classes))), batch*float64(m.Steps)
	passes := batch*float64(p.centreSteps(m)+1)/float64(p.thinning(m)) + cached + float64(visits*(1-cached/nominal+float64(cachedCost*small)))
	return phase.Forecast{
		CacheBytes: p.run.CacheSize(m.Dim / s.Classes),
		Work:       []phase.Work{{Name: name, Images: int(passes), PerSample: int(steerCost * steps), Step: p.timeFeatures}},
	}
}

func (p *guide) timeFeatures(_ context.Context, w *phase.Worker) (*bench.Step, error) {
	r := newModel(p.settings).newReader(w.Data, nil)
	return &bench.Step{Images: 1, Run: func(context.Context) error {
		r.exact(0)
		return nil
	}}, nil
}
