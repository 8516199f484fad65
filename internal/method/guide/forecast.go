package guide

import (
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/statistics"
)

// pilotGain multiplies a class's signal in the forecast's verdict, for what the pilot denoises. Source: the curves in
// docs/results.
const pilotGain = 2

func (p *guide) Forecast() phase.Forecast {
	f := p.summarised(p.cost(p.plan(p.Mechanisms[0]), pilotCohorts*p.settings.Steering.Cohort))
	f.ClassSignal *= pilotGain
	return f
}

func (p *guide) summarised(f phase.Forecast) phase.Forecast {
	f.Summary = fmt.Sprintf("guide: ε %.3g by itself, in a run of ε %g; learns %s and a classifier, which steer each synthetic image toward its class", p.Epsilon, p.run.Spec.Privacy.Epsilon, p.settings.statistics())
	f.Details, f.ClassSignal = map[string]float64{"epsilon": p.Epsilon, "noise_multiplier": p.Mechanisms[0].NoiseMultiplier()}, p.run.ClassSignal(p.Mechanisms[0])
	return f
}

// cost forecasts the time and memory of the trainings, with a pilot of so many images.
func (p *guide) cost(trainings []*training, pilot int) (f phase.Forecast) {
	var deviceBytes int64
	for i, t := range trainings {
		cost, entry := t.kind.Cost(p.load(i)), t.dim
		if t.Slow {
			entry += 4 * t.dim
		}
		f.CacheBytes, deviceBytes = max(f.CacheBytes, p.run.CacheSize(entry)), deviceBytes+cost.DeviceBytes
		work := phase.Work{Name: cost.Name, Images: int(p.passes(t, cost)), PerSample: int(cost.Steering), Step: p.run.Timed(t.kind, p.settings.image())}
		work.Images += pilot * (pilotVariations + work.PerSample) // at most
		if t.Int8 && !p.run.Encoder.Int8 {                        // steering has a rate of its own
			f.Work = append(f.Work, phase.Work{Name: work.Name, Images: work.Images, Step: work.Step})
			work = phase.Work{Name: work.Name + " in 8 bits", PerSample: work.PerSample, Step: p.run.Timed(asInSteering{t.kind}, p.settings.image())}
		}
		thinned := t.ends[deviationStage]
		if t.Slow {
			thinned = t.mechanism.Steps
		}
		f.Work, f.Thinned = append(f.Work, work), f.Thinned+(1-float64(t.fraction*t.fraction))*float64(thinned)/float64(p.Mechanisms[0].Steps)
	}
	f.CacheBytes += deviceBytes
	return f
}

// load counts the steps of steering in which the i-th kind takes part.
func (p *guide) load(i int) statistics.Load {
	s, l := newRelease(p.settings), statistics.Load{Encoder: p.run.Encoder}
	if len(s.Blocks) > 0 {
		s.Steering.Enlarge = s.warmup
	}
	for _, pass := range s.passes() {
		steps := s.gradients(pass.Pass)
		if pass.hook == finish && p.run.Spec.Sample.SteerAgain {
			steps *= 2
		}
		switch {
		case !slices.Contains(pass.models, s.models[i]):
		case pass.shape == s.image():
			l.Steps += steps
		default:
			l.ThumbnailSteps += steps
		}
	}
	return l
}

// passes returns the work of a training, in forward passes of one image.
func (p *guide) passes(t *training, cost statistics.Cost) float64 {
	batch, nominal := p.run.Batch(t.mechanism), float64(p.run.Spec.Nominal())
	if t.Slow {
		before := t.mechanism // the steps that cannot use the cache of bytes
		before.Steps = t.ends[deviationStage] + 1
		return p.run.Misses(t.mechanism, t.fraction, t.dim) + p.run.Misses(before, t.fraction, 4*t.dim) - p.run.Misses(before, t.fraction, t.dim)
	}
	cached, visits := min(nominal, float64(phase.CacheBytes/t.dim)), batch*float64(t.mechanism.Steps)
	return float64(batch*float64(t.ends[deviationStage])*t.fraction) + cached + float64(visits*(1-cached/nominal+cost.Cached))
}

// asInSteering is a network in the arithmetic of steering.
type asInSteering struct{ statistics.Network }

func (n asInSteering) Record(g *statistics.Graph) device.Value {
	g.Steers = true
	return n.Network.Record(g)
}
