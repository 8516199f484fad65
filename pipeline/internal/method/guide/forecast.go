package guide

import (
	"context"
	"fmt"
	"runtime"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/bench"
	"github.com/dploda/dploda/internal/vit"
	"github.com/dploda/dploda/pipeline/internal/phase"
)

// details is what `dploda plan --json` says.
type details struct {
	Epsilon float64 `json:"epsilon"` // alone, its reserve included
	Sigma   float64 `json:"noise_multiplier"`
}

func (p *guide) Forecast() phase.Forecast {
	f := p.cost()
	f.Summary = fmt.Sprintf("guide: %g of each ε below by itself; %s and a classifier, which steer the images", p.run.Spec.Guide.Share, p.settings.statistics())
	f.Details = details{p.Epsilon, p.Mechanisms[0].NoiseMultiplier()}
	f.ClassSignal = p.run.ClassSignal(p.Mechanisms[0])
	return f
}

// cost forecasts time and memory.
func (p *guide) cost() phase.Forecast {
	models, parts := newRelease(p.settings).models, p.divide(p.Mechanisms[0])
	f := phase.Forecast{CacheBytes: p.run.CacheSize(models[0].dim), Work: []phase.Work{p.textureWork(models[0], parts[0])}}
	if p.settings.Encoder != nil {
		f.Work = append(f.Work, p.encoderWork(models[1], parts[1]))
		f.CacheBytes = max(f.CacheBytes, p.run.CacheSize(5*models[1].dim)) + encoderBytes(p.run.Encoder, p.settings.Encoder)
	}
	return f
}

func (p *guide) textureWork(m *model, part plan.Mechanism) phase.Work {
	const (
		steerCost  = 2.5 // of a step of steering, in forward passes
		cachedCost = 0.3 // of an image whose features are cached, in forward passes on a thumbnail
	)
	s := p.settings
	small := float64(s.thumbnail().Len()) / float64(s.image().Len())
	steps, enlarge := float64(small*float64(s.Steering.Prepare.Steps+s.Steering.Finish.Steps)), s.Steering.Enlarge
	if s.Encoder != nil {
		steps, enlarge = steps+float64(s.Encoder.Pass.Steps), warmup
	}
	if s.enlarges() {
		steps += float64(enlarge.Steps)
	}
	batch, nominal := p.run.Batch(part), float64(p.run.Spec.Nominal())
	cached, visits := min(nominal, float64(phase.CacheBytes/m.dim)), batch*float64(part.Steps)
	passes := batch*float64(p.centreSteps(m, part)+1)/float64(p.thinning(m, part)) + cached + float64(visits*(1-cached/nominal+float64(cachedCost*small)))
	return phase.Work{Name: name, Images: int(passes), PerSample: int(steerCost * steps), Step: p.timeStatistics(m)}
}

func (p *guide) encoderWork(m *model, part plan.Mechanism) phase.Work {
	const steerCost = 2.1
	return phase.Work{
		Name: "guide's encoder", Images: p.run.Spec.Nominal() / int(p.thinning(m, part)),
		PerSample: int(steerCost * float64(m.encoding.Pass.Steps)), Step: p.timeStatistics(m),
	}
}

func (p *guide) timeStatistics(m *model) func(context.Context, *phase.Worker) (*bench.Step, error) {
	return func(_ context.Context, w *phase.Worker) (*bench.Step, error) {
		e, err := newExtractor(m, p.settings.image(), p.run.Encoder, w.Device, 1)
		if err != nil {
			return nil, err
		}
		return &bench.Step{Images: e.lanes, Run: func(ctx context.Context) error {
			_, err := e.extract(ctx, e.lanes, func(i int) example { return e.read(w.Data, i%w.Data.Len()) })
			return err
		}}, nil
	}
}

// encoderBytes is about what an encoder takes while it steers: its weights as loaded, packed and transposed, and
// each thread's activations.
func encoderBytes(encoder *vit.Model, e *encoding) int64 {
	const weightsPerLayer, keptPerToken, lanes = 12, 11, 16 // times the squared width, and times the width
	tokens := e.Size[0]*e.Size[1]/(encoder.Patch*encoder.Patch) + 1
	return 4 * int64(encoder.Layers*e.Width) * int64(3*weightsPerLayer*e.Width+keptPerToken*tokens*lanes*runtime.NumCPU())
}
