// Package region is the phase that releases a model of masks or boxes: how many regions an image has, where they lie, their
// shapes, and how they look. A synthetic image gets its regions first, and is then steered toward them. See docs/labels.md#masks-and-boxes.
package region

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/internal/phase/statistics"
)

const name, file = "regions", "regions.safetensors"

// After registers the phase, which is also audited on the attributes that an earlier method counts.
func After(labels phase.Method) phase.Method {
	withLabels := func(r *phase.Run, steps int) error {
		const many = 12 // so that their effects tell canaries apart
		for j := range many {
			r.Attributes = append(r.Attributes, attributes.Attribute{Name: strconv.Itoa(j), Kind: attributes.Binary, Values: []string{"0", "1"}})
		}
		return errors.Join(r.Add(labels), audited(r, steps))
	}
	return phase.Method{New: newPhase, Format: &format, Audit: audited, Attack: phase.Attack{Name: "model of masks", Design: phase.EveryStage}, Variants: []phase.Method{
		{Audit: auditedBoxes, Attack: phase.Attack{Name: "model of boxes", Design: phase.EveryStage}},
		{Audit: withLabels, Attack: phase.Attack{Name: name + "-effects", Design: phase.EveryStage}},
	}}
}

type regionPhase struct {
	phase.Info
	settings settings
	run      *phase.Run
	fraction float64 // of the units, which is read
}

// The phase reads about so many units. Above the second number, a step takes a Poisson sample, of which it reads at least the third.
// Source: limits on time and on the cache.
const maxRead, maxBatch, minRead = 8000.0, 256_000, 2000.0

func newPhase(r *phase.Run) (phase.Phase, error) {
	if r.Spec.Regions == nil {
		return nil, nil
	}
	p := &regionPhase{settings: settingsOf(r), run: r, fraction: min(max(maxRead/float64(r.Spec.Nominal()), minRead/maxBatch), 1)}
	if !p.settings.valid() {
		return nil, fmt.Errorf("masks and boxes need grey or RGB images, sides of at most %d, and 1 to %d categories", statistics.MaxSide, regions.MaxKinds)
	}
	epsilon, err := r.ShareEpsilon(r.Spec.Regions.Share)
	if err != nil {
		return nil, fmt.Errorf("%s: calibrate the noise: %w", name, err)
	}
	m, err := r.Subsampled(name, epsilon, len(p.settings.schedule()), maxBatch, func(float64) int { return newModel(p.settings).sumDim() })
	p.Info = phase.Info{
		Name: name, Mechanisms: []plan.Mechanism{m}, Epsilon: epsilon, Cheaper: "lower regions.share", File: file, Dispensable: true,
		Releases: file + " holds noised frequencies of the kinds of region, noised means and covariances of their places, shapes and colours, and noised mean features within, on and outside their outlines. " +
			"The " + p.settings.marks() + " are as private as the pixels: in each sum, all images of a unit and all their regions were clipped once, as one vector",
	}
	return p, err
}

func (p *regionPhase) Learner(m plan.Mechanism, c *phase.Coordinator) (phase.Learner, error) {
	f := newFit(p.settings, m, p.fraction)
	f.coordinator = c
	return &phase.Fit{Estimator: f, Broadcast: f.broadcast, Mechanism: m, File: file, Describe: func(recipe *sampler.Recipe, hash string) { recipe.AddFile(file, hash) }}, nil
}

func (p *regionPhase) subject() string {
	return p.settings.marks() + " of " + strings.Join(p.settings.Kinds, ", ")
}

func (p *regionPhase) Report(_ context.Context, o *phase.Outcome) (section.Section, error) {
	summary := "Each image is steered toward its own " + p.subject() + ", which are drawn first."
	return o.Summarise(summary), nil
}

func (p *regionPhase) Forecast() phase.Forecast {
	const steps = 36 // of steering at the full size, each worth about two forward passes of the filters
	m, model := p.Mechanisms[0], newModel(p.settings)
	work := phase.Work{Name: name, Images: crops * int(p.run.Misses(m, p.fraction, model.entryBytes())), Step: func(_ context.Context, w *phase.Worker) (*device.Workload, error) {
		e, err := statistics.NewExtractor(network{model}, model.image(), p.run.Encoder, w.Device, 1)
		if err != nil {
			return nil, err
		}
		return e.Step(w.Data), nil
	}}
	if model.Encoder == nil { // else steering shares the guide's passes
		work.PerSample = 2 * steps
	}
	return phase.Forecast{
		Summary: fmt.Sprintf("regions: ε %.3g by itself, in a run of ε %g; learns the number, place, shape and look of the %s", p.Epsilon, p.run.Spec.Privacy.Epsilon, p.subject()),
		Details: map[string]float64{"epsilon": p.Epsilon, "noise_multiplier": m.NoiseMultiplier()},
		Thinned: 1 - float64(p.fraction*p.fraction), CacheBytes: p.run.CacheSize(model.entryBytes()) + p.run.CacheSize(objectBytes), Work: []phase.Work{work},
	}
}

// audited gives the canaries as many kinds as a run may have, so that their counts tell them apart.
func audited(r *phase.Run, _ int) error {
	r.Regions.Kinds, r.Spec.Regions = nil, &config.Regions{Share: 0.3}
	for kind := range regions.MaxKinds {
		r.Regions.Kinds = append(r.Regions.Kinds, strconv.Itoa(kind))
	}
	return r.Add(phase.Method{New: newPhase})
}

// auditedBoxes has a tiny encoder of random weights.
func auditedBoxes(r *phase.Run, steps int) error {
	r.Encoder, r.Regions.Boxes = vit.Random(1), true
	return audited(r, steps)
}
