package draft

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/vit"
	"github.com/dploda/dploda/pipeline/internal/forecast"
)

const (
	// minEncodedSide is that of the smallest square whose objects an encoder can draw.
	minEncodedSide = 64
	// Time goes to images until there are enoughImages, then to the steps of steering, and then to images again.
	// Fewer than minImages teach too little to be worth the encoder.
	minImages, enoughImages = 1000, 2000
	maxEncoderSteps         = 48
	// minEncoderCost is the least that the encoder multiplies the time of steering by, on any device.
	minEncoderCost = 1.5
)

// lacksEncoder reports that the guide has none, and that the owner has not declined one.
func (d *draft) lacksEncoder() bool {
	return d.settings.Guide != nil && d.settings.Encoder() == "" && !d.NoEncoder
}

func (d *draft) largeEnough() bool {
	return d.base.Traits.Image[1]*d.base.Traits.Image[2] >= minEncodedSide*minEncodedSide
}

// encodable reports that an encoder would improve the run's images, given time.
func (d *draft) encodable() bool { return d.lacksEncoder() && d.largeEnough() }

// encoderHint names only what the owner has not decided yet.
func (d *draft) encoderHint() string {
	flags, condition := "", ""
	if !d.largeEnough() {
		if d.Size != 0 || d.Resize != [2]int{} {
			return ""
		}
		flags, condition = " --size 128", ", if your images are that large"
	}
	if d.Hours == 0 {
		flags += " --hours 1"
	}
	if flags == "" || d.Gradients > 0 || !d.lacksEncoder() {
		return ""
	}
	return "with" + flags + ", a pre-trained encoder (a download of 88 MB) draws objects rather than textures" + condition
}

// tooShort is the hours that a run with the encoder would need.
type tooShort float64

func (hours tooShort) Error() string {
	return "needs at least " + forecast.FormatHours(float64(hours)) + " on this machine"
}

// unavailable is a failed download of the encoder.
type unavailable struct{ error }

// withEncoder returns the draft with the hub's encoder. It is nil, and a note says why, where Options.Hours
// are too few. without is the time of d.
func (d *draft) withEncoder(ctx context.Context, without *forecast.Hours) (*draft, error) {
	if d.Hub == nil || !d.encodable() {
		return nil, nil
	}
	least := tooShort(d.costOf(without).hours(minImages, minEncoderCost))
	if float64(least) <= d.Hours { // else nothing is downloaded
		folder, _, err := d.Hub.Download(vit.Default)
		if err != nil {
			return nil, unavailable{fmt.Errorf("--hours %g asks for the pre-trained encoder, which is not on this machine: "+
				"name its folder with --encoder FOLDER (in Python, encoder=FOLDER), or accept poorer images with --encoder none. %w", d.Hours, err)}
		}
		if encoded, err := d.encoded(ctx, vit.Default, folder, "facebook/dinov2-small, 88 MB, downloaded"); !errors.As(err, &least) {
			return encoded, err
		}
	}
	d.notes = append(d.notes, fmt.Sprintf("a pre-trained encoder would draw objects rather than textures, but %v", least))
	return nil, nil
}

// withNamedEncoder returns the draft with Options.Encoder, and never one without it.
func (d *draft) withNamedEncoder(ctx context.Context) (*draft, error) {
	if d.settings.Guide == nil {
		return nil, terminal.Usage(errors.New("--encoder needs a base that draws pixels, and at most 500 classes"))
	}
	name, err := fromConfig(d.Encoder, d.Beside)
	if err != nil {
		return nil, err
	}
	if name = cmp.Or(d.EncoderName, name); !d.largeEnough() {
		d.notes = append(d.notes, fmt.Sprintf("the encoder draws no objects in images of less than %dx%[1]d pixels: a larger --size makes better use of it", minEncodedSide))
	}
	encoded, err := d.encoded(ctx, name, d.Encoder, name)
	if errors.As(err, new(tooShort)) {
		return nil, terminal.Usage(fmt.Errorf("--hours %g is too short for the encoder, which %w", d.Hours, err))
	}
	return encoded, err
}

// encoded returns a copy of the draft with an encoder in its guide, scaled to Options.Hours if there are any.
func (d *draft) encoded(ctx context.Context, name, folder, description string) (*draft, error) {
	encoded, guide := *d, *d.settings.Guide
	guide.Encoder, guide.Steps = name, guide.Steps*3/2
	encoded.settings.Guide, encoded.settings.EncoderFolder = &guide, folder
	recommendTargets(&encoded.settings, d.found.Classes)
	h, err := encoded.measure(ctx)
	if err != nil {
		return nil, err
	}
	cost, steps, images := d.costOf(h), config.DefaultEncoderSteps, d.boundImages(min(enoughImages, d.settings.Sample.Images))
	if d.Hours > 0 {
		if least := cost.hours(minImages, 1); least > d.Hours {
			return nil, tooShort(least)
		}
		steps, images = cost.spend(d.Hours, steps, d.settings.Sample.Images)
	}
	guide.EncoderSteps, encoded.settings.Sample.Images = steps, images
	encoded.notes = append(encoded.notes, fmt.Sprintf("the guide uses DINOv2 (%s), which must not have seen your images; %s images take %d steps each, in about %s",
		description, terminal.Grouped(images), steps, forecast.FormatHours(cost.hours(images, float64(steps)/config.DefaultEncoderSteps))))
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
	if missing, ok := errors.AsType[unavailable](err); ok {
		d.notes = append(d.notes, fmt.Sprintf("this GPU has time for a pre-trained encoder, but the config has none, unless --encoder names its folder: %v", errors.Unwrap(missing.error)))
		return d, nil
	}
	return cmp.Or(encoded, d), err
}

// A cost is the hours of a run: fixed ones, and for each image those of steering and the others.
type cost struct{ fixed, steering, other float64 }

// costOf divides the time of the draft's settings.
func (d *draft) costOf(h *forecast.Hours) cost {
	images, drawing := float64(d.settings.Sample.Images), h.Sample+h.Evaluate
	return cost{h.Total - drawing, h.Steering() / images, (drawing - h.Steering()) / images}
}

// hours are for a number of images, with steering that is longer by a factor.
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
