package draft

import (
	"context"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/pipeline/internal/forecast"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/runplan"
)

// settings are the numbers of a draft. They follow from the nominal size, the number
// of classes and (ε, δ).
type settings struct {
	phase.Settings
	phases string // their sections, as YAML
}

// The steps that a draft chooses from, and the noise against signal of a step that it
// accepts for more steps: a little above the recorded MNIST run's.
var stepChoices = []int{60, 100, 150, 250, 400, 600, 900}

const maxStepNoise = 0.3

// maxSampleBytes bounds the pixels of a draft's synthetic images: a cluster can hand over as many.
const maxSampleBytes = 256 << 20

// chooseSettings scales what worked on MNIST and the demo's images
// (docs/results) to the nominal size and ε.
func (d *draft) chooseSettings() (settings, error) {
	n := d.nominal
	s := settings{Settings: phase.Settings{
		Batch: 512, Steps: stepChoices[0], Copies: 1, Rate: 0.03, Images: 10_000,
		Sample:   "\n  sampler: dpm++\n  steps: 8 # more make slightly sharper images, and teach a classifier no more",
		Evaluate: "\n  epochs: 12",
	}}
	if d.Epsilon < 3 {
		s.Batch, s.Rate = 1024, 0.02 // more noise: fewer and surer steps
	}
	s.Batch = max(1, min(s.Batch, n/3))
	// Copies cost time and no budget; few images have time for them.
	switch {
	case n < 5_000:
		s.Copies = 4
	case n < 20_000:
		s.Copies = 2
	}
	if n < 20_000 {
		s.Images = 5_000
	}
	if d.base.PrototypeChannel() {
		s.TimeRange = [2]float64{0.35, 0.95}
	}
	r := &phase.Run{Base: d.base, Classes: d.found.Classes, Spec: &config.RunSpec{
		Data: config.Data{NominalSize: n, Public: d.Public}, Privacy: config.Privacy{Epsilon: d.Epsilon, Delta: d.Delta},
	}}
	for _, m := range runplan.Methods {
		if m.Draft != nil {
			section, err := m.Draft(r)
			if err != nil {
				return s, err
			}
			s.phases += section
		}
	}
	for _, m := range runplan.Methods {
		if m.Tune != nil {
			if err := m.Tune(r, &s.Settings); err != nil {
				return s, err
			}
		}
	}
	s.Images = d.boundImages(s.Images)
	return s, nil
}

func (d *draft) boundImages(images int) int {
	return max(min(images, maxSampleBytes/d.base.Codec().Size()/100*100), 10*len(d.found.Classes))
}

// fitToNoise chooses what depends on the calibrated noise of DP-SGD.
func (d *draft) fitToNoise(ctx context.Context) error {
	r, err := d.plan()
	if err != nil {
		return err
	}
	if fit := d.settings.FitToNoise; fit != nil {
		if at, err := r.AtEpsilon(d.Epsilon); err == nil { // else the forecast says why there is no such run
			fit(&d.settings.Settings, at.Training().NoiseMultiplier())
		}
		return nil
	}
	if err := d.widen(ctx, r); err != nil {
		return err
	}
	return d.lengthen(ctx, r)
}

// widen doubles a batch whose noise exceeds what the images can teach, as that of a large
// base's many parameters does, if there is one that does not.
func (d *draft) widen(ctx context.Context, r *runplan.Plan) error {
	spec := *r.Spec
	for ; spec.Finetune.Batch <= d.nominal/3; spec.Finetune.Batch *= 2 {
		if err := ctx.Err(); err != nil {
			return err
		}
		own := *r
		own.Spec = &spec
		at, err := own.AtEpsilon(d.Epsilon)
		if err != nil {
			return nil // the forecast says why there is no such run
		}
		if n := forecast.NoiseOf(at.Training(), spec.Finetune.Beta1); n.Step <= forecast.MaxStepNoise && n.Run <= forecast.MaxRunNoise {
			d.settings.Batch, r.Spec = spec.Finetune.Batch, &spec
			return nil
		}
	}
	return nil
}

// lengthen takes as many steps as keep the noise of a step small, and what depends on
// their number.
func (d *draft) lengthen(ctx context.Context, r *runplan.Plan) error {
	low, high := 0, len(stepChoices) // the longest accepted lies in [low, high)
	for high-low > 1 {
		if err := ctx.Err(); err != nil {
			return err
		}
		mid := (low + high) / 2
		spec := *r.Spec
		spec.Finetune.Steps = stepChoices[mid]
		own := *r
		own.Spec = &spec
		at, err := own.AtEpsilon(d.Epsilon)
		if err != nil || forecast.NoiseOf(at.Training(), spec.Finetune.Beta1).Step > maxStepNoise {
			high = mid // also where there is no such run: the shortest says why
			continue
		}
		low = mid
	}
	d.settings.Steps = stepChoices[low]
	switch { // an average over about a tenth of the run
	case d.settings.Steps >= 400:
		d.settings.EMA = 0.98
	case d.settings.Steps >= 100:
		d.settings.EMA = 0.97
	default:
		d.settings.EMA = 0.95
	}
	return nil
}
