package draft

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/model/pretrained"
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

// hoursOnPublished is the time of a run on the general base, were it on the published one.
func hoursOnPublished(h *forecast.Hours) float64 {
	gflop := map[string]float64{}
	for _, e := range pretrained.Catalogue() {
		gflop[e.Name] = e.GFLOP
	}
	return h.Total + (h.Finetune+h.Sample-h.Steering())*(gflop[pretrained.Published]/gflop[pretrained.General]-1)
}

// fitToHours returns the draft for Options.Hours: with the encoder if that fits; else on the published base if the user
// named none and its default run fits; and with steps and images scaled to the time. surveyed is d before its choices.
func (d *draft) fitToHours(ctx context.Context, surveyed draft) (*draft, error) {
	h, err := d.measure(ctx)
	if err != nil {
		return nil, err
	}
	sharper := d.aboutLargerSize(ctx, surveyed)
	if encoded, err := d.withEncoder(ctx, h); encoded != nil || err != nil {
		if err == nil {
			encoded.notes = append(encoded.notes, sharper...)
		}
		return encoded, err
	}
	if d.Base == "" && d.Hub != nil && hoursOnPublished(h) <= d.Hours {
		larger := &surveyed
		if larger.Base, larger.BaseName, err = d.Hub.Download(pretrained.Published); err == nil {
			err = larger.decide(ctx)
		}
		if err != nil {
			d.notes = append(d.notes, fmt.Sprintf("there is time for %s, but the config keeps %s: %v", pretrained.Published, pretrained.General, err))
		} else if h, err = larger.measure(ctx); err != nil {
			return nil, err
		} else {
			d = larger
			d.notes = append(d.notes, fmt.Sprintf("there is time for %s, which was made from CIFAR-10; if your images are from there, give --base %s", pretrained.Published, pretrained.General))
		}
	}
	d.notes = append(d.notes, sharper...)
	if err := d.scale(h); err != nil {
		return nil, err
	}
	return d, d.fitToNoise(ctx)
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
	batch := int(min(work/float64(s.Steps*s.Copies), float64(max(d.nominal/3, 1))))
	if batch > 32 {
		batch -= batch % 32 // a part of a micro-batch takes as long as a whole one
	}
	s.Batch = max(batch, 1)
	s.Copies = int(min(max(work/float64(s.Steps*s.Batch), 1), maxCopies))
	s.EMA = math.Round(1000*max(1-10/float64(s.Steps), 0.5)) / 1000 // over a tenth of the run
	return nil
}
