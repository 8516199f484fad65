package draft

import (
	"cmp"
	"context"
	"fmt"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/vit"
	"github.com/dploda/dploda/pipeline/internal/forecast"
)

const (
	// minEncodedSide is that of the smallest square whose things an encoder can draw.
	minEncodedSide = 64
	// Time goes to images until there are enoughImages, then to the steps of steering, and then to images again.
	// Fewer than minImages teach too little to be worth the encoder.
	minImages, enoughImages = 1000, 2000
	maxEncoderSteps         = 48
	// minEncoderCost is the least that the encoder multiplies the time of steering by, on any device.
	minEncoderCost = 1.5
)

// encodable reports that an encoder would improve a run's images, given time.
func encodable(spec *config.RunSpec, image [3]int) bool {
	return spec.Guide != nil && spec.Encoder() == "" && image[1]*image[2] >= minEncodedSide*minEncodedSide
}

// withEncoder returns the draft with a pre-trained encoder in its guide, scaled to Options.Hours. It is nil, and a
// note says why, where the encoder does not fit. without is the time of d.
func (d *draft) withEncoder(ctx context.Context, without *forecast.Hours) (*draft, error) {
	if d.Hub == nil || !encodable(&d.settings, d.base.Traits.Image) {
		return nil, nil
	}
	tooShort := func(hours float64) {
		d.notes = append(d.notes, fmt.Sprintf("a pre-trained encoder would draw things rather than textures, but needs at least %s on this machine", forecast.FormatHours(hours)))
	}
	if least := d.costOf(without).hours(minImages, minEncoderCost); least > d.Hours { // before anything is downloaded
		tooShort(least)
		return nil, nil
	}
	folder, _, err := d.Hub.Download(vit.Default)
	if err != nil {
		d.notes = append(d.notes, fmt.Sprintf("there may be time for a pre-trained encoder, but the config has none: %v", err))
		return nil, nil
	}
	encoded, guide := *d, *d.settings.Guide
	guide.Encoder, guide.Steps = vit.Default, guide.Steps*3/2 // the textures keep their number
	encoded.settings.Guide, encoded.settings.EncoderFolder = &guide, folder
	h, err := encoded.measure(ctx)
	if err != nil {
		return nil, err
	}
	cost := d.costOf(h)
	if least := cost.hours(minImages, 1); least > d.Hours {
		tooShort(least)
		return nil, nil
	}
	guide.EncoderSteps, encoded.settings.Sample.Images = cost.spend(d.Hours, config.DefaultEncoderSteps, d.settings.Sample.Images)
	encoded.notes = append(encoded.notes, fmt.Sprintf("the guide uses DINOv2 (facebook/dinov2-small, 88 MB, downloaded), which must not have seen your images; %s images take %d steps each, in about %s",
		terminal.Grouped(encoded.settings.Sample.Images), guide.EncoderSteps,
		forecast.FormatHours(cost.hours(encoded.settings.Sample.Images, float64(guide.EncoderSteps)/config.DefaultEncoderSteps))))
	return &encoded, encoded.fitToNoise(ctx)
}

// gpuHours are those of a run on a GPU, unless others are named. Tests lengthen them.
var gpuHours = 0.5

// fitToGPU adds the encoder unasked, if a GPU has time for it within gpuHours.
func (d *draft) fitToGPU(ctx context.Context) (*draft, error) {
	h, err := d.measure(ctx)
	if err != nil {
		return nil, err
	}
	d.Hours = gpuHours
	encoded, err := d.withEncoder(ctx, h)
	return cmp.Or(encoded, d), err
}

// A cost is the hours of a run: fixed ones, and for each image those of steering and the others.
type cost struct{ fixed, steering, other float64 }

// costOf divides the time of the draft's settings.
func (d *draft) costOf(h *forecast.Hours) cost {
	images, drawing := float64(d.settings.Sample.Images), h.Sample+h.Evaluate
	return cost{h.Total - drawing, h.Steering() / images, (drawing - h.Steering()) / images}
}

// hours are for so many images, and steering that is so many times as long.
func (c cost) hours(images int, longer float64) float64 {
	return c.fixed + float64(images)*(longer*c.steering+c.other)
}

// spend returns the steps of steering and the images that fill some hours. c is for the least steps. Neither falls as the hours grow.
func (c cost) spend(hours float64, leastSteps, mostImages int) (steps, images int) {
	longer := ((hours-c.fixed)/float64(min(enoughImages, mostImages)) - c.other) / c.steering
	steps = int(min(max(longer*float64(leastSteps), float64(leastSteps)), maxEncoderSteps))
	if steps > leastSteps && steps < maxEncoderSteps {
		return steps, min(enoughImages, mostImages)
	}
	fit := (hours - c.fixed) / (c.steering*float64(steps)/float64(leastSteps) + c.other)
	if steps == leastSteps {
		fit = min(fit, enoughImages)
	}
	return steps, min(int(min(fit, float64(mostImages)))/100*100, mostImages)
}
