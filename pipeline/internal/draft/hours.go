package draft

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/pipeline/internal/forecast"
)

const (
	// minScale is the least share of the default's steps and images that is worth a budget.
	minScale = 0.1
	// maxImageScale bounds the images: `dploda sample` draws more at any time, but cannot train more.
	maxImageScale = 2
	maxSteps      = 900
	maxCopies     = 16
)

// measureTime is how long this machine is benchmarked. Tests shorten it.
var measureTime = 4 * time.Second

// measure is the time of the draft's run on this machine.
func (d *draft) measure(ctx context.Context) (*forecast.Hours, error) {
	r, err := d.plan()
	if err != nil {
		return nil, err
	}
	if r, err = r.AtEpsilon(d.Epsilon); err != nil {
		return nil, terminal.Usage(err)
	}
	rates, err := forecast.Measure(ctx, r, measureTime)
	if err != nil {
		return nil, err
	}
	return forecast.Local(r, rates), nil
}

// fitToHours returns the draft for Options.Hours: with the encoder if that fits; else with a network that draws the
// layout, if that fits; else with steps and images scaled to the time. surveyed is d before its choices.
func (d *draft) fitToHours(ctx context.Context, surveyed draft) (*draft, error) {
	h, err := d.measure(ctx)
	if err != nil {
		return nil, err
	}
	sharper := d.aboutLargerSize(ctx, surveyed)
	fitted, err := d.withEncoder(ctx, h)
	if fitted == nil && err == nil {
		fitted, err = d.withLayouts(ctx, surveyed, h)
	}
	if fitted == nil && err == nil {
		if fitted, err = d, d.scale(h); err == nil {
			err = d.fitToNoise(ctx)
		}
	}
	if err != nil {
		return nil, err
	}
	fitted.notes = append(fitted.notes, sharper...)
	return fitted, nil
}

// aboutLargerSize names the largest size that the images have and whose default run fits Options.Hours.
func (d *draft) aboutLargerSize(ctx context.Context, surveyed draft) []string {
	if d.Size != 0 || d.Resize != [2]int{} || !d.enlarges() {
		return nil
	}
	for size := d.fittingSize(maxSize); size >= maxPixelSize; size /= 2 {
		larger := surveyed
		if larger.Size = size; larger.decide(ctx) != nil {
			continue
		}
		if h, err := larger.measure(ctx); err == nil && h.Total <= d.Hours {
			return []string{fmt.Sprintf("there is time for sharper images: with --size %d a run takes about %s", size, forecast.FormatHours(h.Total))}
		}
	}
	return nil
}

// scale changes the settings, which take h, so that they take Options.Hours. Time for training goes to
// steps and batch alike; beyond their limits to copies.
func (d *draft) scale(h *forecast.Hours) error {
	s, sample, drawing := &d.settings.Finetune, &d.settings.Sample, h.Sample+h.Evaluate
	fixed := h.Total - h.Finetune - drawing
	factor := (d.Hours - fixed) / (h.Finetune + drawing)
	if factor < minScale {
		return terminal.Usage(fmt.Errorf("--hours %g is too short for these images on this machine: a run takes at least %s, and %s by default",
			d.Hours, forecast.FormatHours(fixed+minScale*(h.Finetune+drawing)), forecast.FormatHours(h.Total)))
	}
	images := d.boundImages(int(min(factor, maxImageScale)*float64(sample.Images)) / 100 * 100)
	factor = max((d.Hours-fixed-drawing*float64(images)/float64(sample.Images))/h.Finetune, minScale)
	work := factor * float64(s.Steps*s.Batch*s.Copies)
	sample.Images = images
	s.Steps = min(int(math.Sqrt(factor)*float64(s.Steps)), maxSteps)
	s.Batch = wholeMicroBatches(int(min(work/float64(s.Steps*s.Copies), float64(d.nominal/3))))
	s.Copies = int(min(max(work/float64(s.Steps*s.Batch), 1), maxCopies))
	s.EMA = emaOver(s.Steps)
	return nil
}

// wholeMicroBatches rounds a batch down: a part of one takes as long as a whole one.
func wholeMicroBatches(batch int) int {
	const microBatch = 32
	if batch > microBatch {
		return batch - batch%microBatch
	}
	return max(batch, 1)
}

// emaOver averages over a tenth of so many steps.
func emaOver(steps int) float64 { return math.Round(1000*max(1-10/float64(steps), 0.5)) / 1000 }
