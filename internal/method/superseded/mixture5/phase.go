// Package mixture5 is the frozen mixture of format 5, which has no registration and one covariance for all components.
// Stored runs and files depend on its bits.
package mixture5

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/attributes"
	"github.com/dploda/dploda/internal/audit"
	"github.com/dploda/dploda/internal/bench"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/statistics"
	"github.com/dploda/dploda/internal/statistics/tokenmap"
	"github.com/dploda/dploda/pipeline/results"
)

const (
	name, file = "mixture", "mixture.safetensors"
	// maxBatch units are in a step: more would add time and little else.
	maxBatch = 16_000
	// maxSignal is more than the largest mixture needs. Units beyond it would only take the encoder's time.
	maxSignal = 12_000
	// With less than signalPerFinding for each class, a detector would follow the noise.
	signalPerFinding = 300
)

// Method is registered by package superseded.
var Method = phase.Method{New: newPhase, Audit: audited, Attack: audit.Attack{Name: "joint-mixture", Design: audit.EveryStage}}

type jointPhase struct {
	phase.Info
	spec       spec
	run        *phase.Run
	projection func() (*tokenmap.Projection, error)
}

func newPhase(r *phase.Run) (phase.Phase, error) { return calibrate(r, signalPerFinding) }

// calibrate looks for findings if each class has the given signal.
func calibrate(r *phase.Run, findingSignal float64) (phase.Phase, error) {
	c, image := r.Spec.Mixture, r.Base.Codec().Image
	p := &jointPhase{run: r, spec: spec{Shape: r.Base.Thumbnails().Traits.Image, Classes: len(r.Classes), Components: c.Components, Attributes: r.Attributes}}
	if r.Encoder != nil {
		p.spec.Map = tokenmap.ShapeOf(r.Encoder, image)
	}
	p.projection = sync.OnceValues(func() (*tokenmap.Projection, error) {
		projection := p.blankProjection()
		return projection, projection.Fit(r.Encoder, image, p.spec.Map.Grid, tokenmap.WholeBox)
	})
	signal := signalOf(r)
	p.spec.size(signal)
	p.spec.Findings = p.spec.HasTargets() && len(r.Classes) > 1 && min(signal, maxSignal) >= findingSignal*float64(len(r.Classes))
	epsilon := c.Share * r.Spec.Privacy.Epsilon
	m, err := r.Subsampled(name, epsilon, p.spec.steps(), maxBatch, func(float64) int { return p.spec.dim() })
	if err == nil && (!phase.DrawsPixels(r.Base) || !p.spec.valid()) {
		err = fmt.Errorf("mixture.format 5 needs a base that draws grey or RGB pixels, and sides of at most %d: leave the key out", statistics.MaxSide)
	}
	p.Info = phase.Info{
		Name: name, Mechanisms: []plan.Mechanism{m}, Epsilon: epsilon, Cheaper: "lower mixture.share", File: file,
		Releases: file + " holds noised means, by component and by class, and a noised covariance of the private images' " + p.spec.subject() +
			", and each component's noised share of each class; drawn images start from these",
	}
	if p.spec.Findings {
		p.Releases += ". It also holds the noised mean appearance and place of each class's most telling region"
	}
	if len(r.Attributes) > 0 {
		p.Releases += ". Each further label has a noised effect on the means and shares"
	}
	return p, err
}

// signalOf is a run's units over the noise of all the mixture's steps together.
func signalOf(r *phase.Run) float64 {
	noise, err := r.Calibrate(r.Spec.Mixture.Share*r.Spec.Privacy.Epsilon, 1)
	if err != nil {
		return 0 // the mechanism's calibration says why
	}
	return float64(r.Spec.Nominal()) / noise
}

// fraction of the units is read.
func (p *jointPhase) fraction(m plan.Mechanism) float64 {
	if p.spec.HasTargets() {
		return min(1, maxSignal*max(1, 1/m.NoiseMultiplier())/p.run.Signal(m))
	}
	return 1
}

func (p *jointPhase) blankProjection() *tokenmap.Projection {
	return tokenmap.NewProjection(p.spec.Map, p.run.Encoder.Width, p.spec.Map.Grid)
}

func (p *jointPhase) Learner(m plan.Mechanism, c *phase.Coordinator) (phase.Learner, error) {
	f := newFit(p.spec, m)
	f.coordinator = c
	return learner{&phase.Fit{Estimator: f, Broadcast: f.broadcast, Mechanism: m, File: file, Describe: func(recipe *results.Recipe, hash string) {
		recipe.Mixture = &results.Starts{Hash: hash, Noise: p.run.Spec.Mixture.Noise}
	}}}, nil
}

type learner struct{ *phase.Fit }

// Starts draws thumbnails from -1 to 1 from the mixture as it is now, without the attributes' effects. Goroutines may share draw.
func (l learner) Starts() (draw func(class, ordinal int, random *draws.Stream) []float32, err error) {
	content, err := l.Encode()
	if err != nil {
		return nil, err
	}
	m, err := Decode(content)
	if err != nil {
		return nil, err
	}
	unknown := slices.Repeat(attributes.Row{attributes.Unknown}, len(m.Attributes))
	return func(class, ordinal int, random *draws.Stream) []float32 {
		image, _ := m.Start(class, ordinal, unknown, random)
		return image
	}, nil
}

func (p *jointPhase) Report(_ context.Context, o *phase.Outcome) error {
	o.Report.Phases[name] = &results.Phase{Summary: "Each image starts from a sample of " + p.spec.String() + ".", EpsilonAlone: o.EpsilonAlone}
	return nil
}

func (p *jointPhase) Forecast() phase.Forecast {
	m, entry := p.Mechanisms[0], termBytes*p.spec.codeLen()
	images := p.run.Misses(m, p.fraction(m), entry)
	if !p.spec.HasTargets() {
		images = float64(m.Steps) * p.run.Batch(m)
	}
	step := func(_ context.Context, w *phase.Worker) (*bench.Step, error) {
		if !p.spec.HasTargets() {
			t, err := p.Task(m, w)
			return phase.Step(t, m, w.Data.Len()/4), err
		}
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
		Work: []phase.Work{{Name: name, Images: int(images), Step: step}},
	}
}

// audited has a tiny encoder of random weights.
func audited(r *phase.Run, steps int) error {
	r.Encoder = vit.Random(1)
	return AuditedOnPixels(r, steps)
}

// AuditedOnPixels has enough components for a step of k-means to tell canaries apart, and every stage that the run allows.
func AuditedOnPixels(r *phase.Run, _ int) error {
	r.Spec.Mixture = &config.Mixture{Format: config.TokenFormat, Share: 0.3, Components: 16}
	return r.Add(phase.Method{New: func(r *phase.Run) (phase.Phase, error) { return calibrate(r, 0) }})
}
