// Package joint is the mixture's format 5: a distribution over an image's thumbnail together with its map of an encoder's tokens.
// All classes share its components, and a class adds an offset. One draw gives an image its start and its target.
package joint

import (
	"context"
	"fmt"
	"math"
	"sync"

	"github.com/dploda/dploda/audit"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/bench"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/vit"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/statistics"
	"github.com/dploda/dploda/pipeline/internal/statistics/tokenmap"
	"github.com/dploda/dploda/pipeline/results"
)

const (
	name, file = "mixture", "mixture.safetensors"
	// maxBatch units are in a step: more would add time and little else.
	maxBatch = 16_000
	// maxSignal is more than the largest mixture needs. Units beyond it would only take the encoder's time.
	maxSignal = 12_000
)

// Method is registered by package mixture.
var Method = phase.Method{New: newPhase, Audit: audited, Attack: audit.Attack{Name: "joint-mixture", Design: audit.EveryStage}}

type jointPhase struct {
	phase.Info
	spec       spec
	run        *phase.Run
	projection func() (*tokenmap.Projection, error)
}

func newPhase(r *phase.Run) (phase.Phase, error) {
	c, image := r.Spec.Mixture, r.Base.Codec().Image
	p := &jointPhase{run: r, spec: spec{Shape: r.Base.Thumbnails().Traits.Image, Map: tokenmap.ShapeOf(r.Encoder, image), Classes: len(r.Classes), Components: c.Components}}
	p.projection = sync.OnceValues(func() (*tokenmap.Projection, error) {
		projection := p.blankProjection()
		return projection, projection.Fit(r.Encoder, image, p.spec.Map.Grid, tokenmap.WholeBox)
	})
	epsilon := c.Share * r.Spec.Privacy.Epsilon
	m, err := r.Subsampled(name, epsilon, steps, maxBatch, func(signal float64) int {
		p.spec.size(signal * math.Sqrt(steps))
		return p.spec.dim()
	})
	if err == nil && (!phase.DrawsPixels(r.Base) || !p.spec.valid()) {
		err = fmt.Errorf("mixture.format 5 needs a base that draws grey or RGB pixels, and sides of at most %d: leave the key out", statistics.MaxSide)
	}
	p.Info = phase.Info{
		Name: name, Mechanisms: []plan.Mechanism{m}, Epsilon: epsilon, Cheaper: "lower mixture.share", File: file,
		Releases: file + " holds noised means, by component and by class, and a noised covariance of the private images' thumbnails and maps of the encoder's tokens, " +
			"and each component's noised share of each class; drawn images start from these",
	}
	return p, err
}

// Suits reports whether the share of a run's mixture pays for enough components to tell views and classes apart.
func Suits(r *phase.Run) bool {
	const minComponents = 8
	noise, err := r.Calibrate(r.Spec.Mixture.Share*r.Spec.Privacy.Epsilon, 1)
	return err == nil && min(int(float64(r.Spec.Nominal())/noise/signalPerComponent), maxComponents) >= max(minComponents, len(r.Classes))
}

func (p *jointPhase) blankProjection() *tokenmap.Projection {
	return tokenmap.NewProjection(p.spec.Map, p.run.Encoder.Width, p.spec.Map.Grid)
}

func (p *jointPhase) Learner(m plan.Mechanism, _ *phase.Coordinator) (phase.Learner, error) {
	f := newFit(p.spec, m)
	return &phase.Fit{Estimator: f, Broadcast: f.broadcast, Mechanism: m, File: file, Describe: func(recipe *results.Recipe, hash string) {
		recipe.Mixture = &results.Starts{Hash: hash, Noise: p.run.Spec.Mixture.Noise}
	}}, nil
}

func (p *jointPhase) Report(_ context.Context, o *phase.Outcome) error {
	o.Report.Phases[name] = &results.Phase{Summary: "Each image has its start and its target from " + p.spec.String() + ".", EpsilonAlone: o.EpsilonAlone}
	return nil
}

func (p *jointPhase) Forecast() phase.Forecast {
	m, entry := p.Mechanisms[0], termBytes*p.spec.codeLen()
	step := func(_ context.Context, w *phase.Worker) (*bench.Step, error) {
		e, err := p.extractor(p.blankProjection(), w)
		if err != nil {
			return nil, err
		}
		return e.Step(w.Data), nil
	}
	return phase.Forecast{
		Summary: fmt.Sprintf("mixture: %g of each ε below by itself; at ε %g, %v", p.run.Spec.Mixture.Share, p.run.Spec.Privacy.Epsilon, p.spec),
		Details: struct {
			spec
			Epsilon float64 `json:"epsilon"`
			Sigma   float64 `json:"noise_multiplier"`
		}{p.spec, p.Epsilon, m.NoiseMultiplier()},
		ClassSignal: p.run.ClassSignal(m), CacheBytes: p.run.CacheSize(entry),
		Work: []phase.Work{{Name: name, Images: int(p.run.Misses(m, p.run.ThinningTo(m, maxSignal), entry)), Step: step}},
	}
}

// audited has a tiny encoder of random weights, and enough components for a step of k-means to tell canaries apart.
func audited(r *phase.Run, _ int) error {
	r.Encoder, r.Spec.Mixture = vit.Random(1), &config.Mixture{Format: config.TokenFormat, Share: 0.3, Components: 16}
	return r.Add(phase.Method{New: newPhase})
}
