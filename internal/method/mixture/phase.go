// Package mixture is the phase that releases a mixture of Gaussians over the images' codes. A code is a list of named blocks,
// such as a thumbnail and a map of tokens. All classes share the components, and each label adds an offset.
// One draw gives an image its start and its targets. See docs/method.md.
package mixture

import (
	"cmp"
	"context"
	"fmt"
	"math"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/method/mixture/blob"
	"github.com/dploda/dploda/internal/method/mixture/latent"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/effects"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/internal/phase/statistics"
)

const name = "mixture"

// File is the name of the mixture in share/.
const File = "mixture.safetensors"

// Method registers the phase, and the file of both mixtures.
var Method = phase.Method{New: newPhase, Format: FormatOf(read).With(latent.Holds, &latent.Format), Audit: audited, Attack: phase.Attack{Name: "block mixture", Design: phase.EveryStage}, Variants: []phase.Method{
	{Audit: auditedWithTokens, Attack: phase.Attack{Name: "mixture-tokens", Design: phase.EveryStage}},
}}

// After returns Method with a further audit, on the attributes that the labels' method counts.
func After(labels phase.Method) phase.Method {
	return effects.Audited(Method, labels, name, audited)
}

type mixturePhase struct {
	phase.Info
	spec     spec
	run      *phase.Run
	fraction float64 // of the units, which is read
}

// UsefulMuSquared returns the μ² beyond which a mixture with an encoder gains less than the guide would: (ample signal
// / units read)².
func UsefulMuSquared(r *phase.Run) float64 {
	// With an encoder, the mixture gains nothing beyond the larger of these effective sizes, in all and for each class.
	// Source: trials on the sets of tools/suite.py.
	const ample, perClass = 12_000, 600
	return math.Pow(float64(max(ample, perClass*len(r.Classes)))/unitsRead(r, true), 2)
}

func unitsRead(r *phase.Run, encoded bool) float64 {
	// The mixture's encoder reads about so many units. Source: a limit on time.
	const maxEncoded = 32_000
	if encoded {
		return float64(min(r.Spec.Nominal(), maxEncoded))
	}
	return float64(r.Spec.Nominal())
}

func newPhase(r *phase.Run) (phase.Phase, error) {
	c := r.Spec.Mixture
	if !c.Current() {
		return nil, nil
	}
	epsilon, err := r.ShareEpsilon(c.Share)
	noise, calibrating := r.ReleasedNoise(epsilon)
	if err = cmp.Or(err, calibrating); err != nil {
		return nil, fmt.Errorf("%s: calibrate the noise: %w", name, err)
	}
	if !phase.DrawsPixels(r.Base) {
		return nil, fmt.Errorf("mixture.format %d is for grey or RGB pixels, and base %s draws latents or other channels: leave the key out", c.Format, r.Base.Source)
	}
	return calibrate(r, epsilon, unitsRead(r, r.Encoder != nil)/noise)
}

func calibrate(r *phase.Run, epsilon, signal float64) (phase.Phase, error) {
	s, ok := choose(r, signal)
	if !ok {
		return nil, fmt.Errorf("a mixture takes sides of at most %d and up to %d components, not images of %v and %d", statistics.MaxSide, maxComponents, s.Shape, s.Components)
	}
	// A network reads a fixed part of the units, since fresh samples in all steps would take it longer and cost more ε for the same signal.
	const maxThinnedBatch, minRead = 256_000, 2000.0
	encoded, batch := s.onDevice() >= 0, maxThinnedBatch
	if !encoded {
		batch = r.BatchFor(epsilon, len(s.schedule()))
	}
	p := &mixturePhase{spec: s, run: r, fraction: max(unitsRead(r, encoded)/float64(r.Spec.Nominal()), minRead/maxThinnedBatch)}
	m, err := r.Subsampled(name, epsilon, len(s.schedule()), batch, func(float64) int { return s.dim() })
	p.Info = phase.Info{
		Name: name, Mechanisms: []plan.Mechanism{m}, Epsilon: epsilon, Cheaper: "lower mixture.share", File: File,
		Note: "This phase privately fits a Gaussian mixture, which gives the synthetic images their layout and colours.",
		Releases: File + " holds a Gaussian mixture that was fitted to " + s.subject() +
			" of the private images. Its means, covariances and weights are all computed from noised sums. Each synthetic image starts as a random draw from this mixture",
	}
	if s.Findings {
		p.Releases += ". The run also searched private training images for the patch that gives the strongest evidence of each image's class. The file holds these patches' mean appearance and position, with noise"
	}
	if s.hasBlobs() {
		p.Releases += ". A second search looked for small round findings, such as nodules. The file holds noised statistics of their appearance, position, size and contrast"
	}
	if len(r.Attributes) > 0 {
		p.Releases += ". Each further label has a noised effect on the means and weights"
	}
	return p, err
}

func (p *mixturePhase) Learner(m plan.Mechanism, c *phase.Coordinator) (phase.Learner, error) {
	f := newFit(p.spec, m)
	f.coordinator = c
	return &phase.Fit{Estimator: f, Broadcast: f.broadcast, Mechanism: m, File: File, Describe: func(recipe *sampler.Recipe, hash string) {
		recipe.Mixture = &sampler.Starts{Hash: hash, Noise: p.run.Spec.Mixture.Noise}
	}}, nil
}

// Starts draws thumbnails from -1 to 1 from the mixture as it is now, without the attributes' effects. Goroutines may share draw.
func (f *fit) Starts() (draw func(class, ordinal int, random *draws.Stream) []float32, _ error) {
	m := f.result()
	return func(class, ordinal int, random *draws.Stream) []float32 {
		return m.draw(class, ordinal, nil, random)[thumbnailName]
	}, nil
}

func (p *mixturePhase) Report(_ context.Context, o *phase.Outcome) (section.Section, error) {
	summary := "This is a Gaussian mixture model. Each synthetic image starts as a random sample from it, which gives the image a rough layout and colours. The diffusion model then refines that image. " +
		"The mixture was fitted to " + p.spec.subject() + " of the private images, with differential privacy."
	return o.Summarise(summary), nil
}

func (p *mixturePhase) Forecast() phase.Forecast {
	m, cached := p.Mechanisms[0], int64(0)
	// The first step is timed. Later ones sum more, but find the terms cached.
	work := phase.Work{Name: name, Images: int(float64(m.Steps) * p.run.Batch(m)), Step: func(_ context.Context, w *phase.Worker) (*device.Workload, error) {
		t, err := p.Task(m, w)
		return phase.Step(t, m, w.Data.Len()/4), err
	}}
	if p.spec.hasBlobs() {
		cached += p.run.CacheSize(blob.Bytes(p.spec.image()))
	}
	for _, b := range p.spec.blocks {
		if cached += p.run.CacheSize(termBytes * b.terms); b.network != nil {
			network, _ := b.network(p.run, false) // only fitting fails
			work.Images, work.Step = int(p.run.Misses(m, p.fraction, termBytes*b.terms)), p.run.Timed(network, p.run.Base.Codec().Image)
		}
	}
	return phase.Forecast{
		Summary: fmt.Sprintf("mixture: ε %.3g by itself, in a run of ε %g; learns where each synthetic image starts: %v", p.Epsilon, p.run.Spec.Privacy.Epsilon, p.spec),
		Details: struct {
			spec
			Epsilon float64 `json:"epsilon"`
			Sigma   float64 `json:"noise_multiplier"`
		}{p.spec, p.Epsilon, m.NoiseMultiplier()},
		ClassSignal: p.fraction * p.run.ClassSignal(m), Thinned: 1 - float64(p.fraction*p.fraction), CacheBytes: cached, Work: []phase.Work{work},
	}
}

// audited adds a mixture that has every stage, and enough components for a step of k-means to tell canaries apart.
func audited(r *phase.Run, _ int) error {
	const signal = 1200
	r.Spec.Mixture = &config.Mixture{Format: config.Format, Share: 0.3, Components: 16, Blobs: true}
	return r.Add(phase.Method{New: func(r *phase.Run) (phase.Phase, error) {
		return calibrate(r, r.Spec.Mixture.Share*r.Spec.Privacy.Epsilon, signal)
	}})
}

// auditedWithTokens adds a mixture with a tiny encoder of random weights, and with few enough classes for findings.
func auditedWithTokens(r *phase.Run, steps int) error {
	r.Encoder, r.Classes = vit.Random(1), r.Classes[:3]
	return audited(r, steps)
}
