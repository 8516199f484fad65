package draft

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
)

const (
	// The longer sides of the smallest colour and grey images that get the encoder. Small grey ones are mostly
	// outlines, such as digits, which textures alone draw better in a tenth of the time. Source: trials on the sets of tools/suite.py.
	minEncodedSide, minEncodedGreySide = 28, 48
	// minEncoderCost is the least that the encoder multiplies the time of steering by, on any device.
	minEncoderCost = 1.5
)

// An encoder has a name in the config, a folder on this machine, and a description for the owner.
type encoder struct{ name, folder, description string }

func (d *draft) longerSide() int { return max(d.base.Traits.Image[1], d.base.Traits.Image[2]) }

func (d *draft) minEncodedSide() int {
	if d.base.Traits.Image[0] == 1 {
		return minEncodedGreySide
	}
	return minEncodedSide
}

// minEncoderSteps returns the fewest useful steps. Enlarged thumbnails need more, since the steps draw their detail.
func (d *draft) minEncoderSteps() int {
	if d.thumbnail != nil {
		return 16
	}
	return 12
}

// encodable reports whether the hub's encoder would improve the run's images or its direct classifier, and the owner has not declined it.
func (d *draft) encodable() bool {
	helps := d.longerSide() >= d.minEncodedSide() || d.needsLinear()
	return d.Hub != nil && (d.settings.Guide != nil || d.settings.Direct != nil) && !d.NoEncoder && helps
}

// mayUseEncoder reports whether there is an encoder to be had, and the owner has not declined it.
func (o Options) mayUseEncoder() bool { return o.Encoder != "" || o.Hub != nil && !o.NoEncoder }

// encoderHint names the flag for the encoder where --gradients has taken its place.
func (d *draft) encoderHint() string {
	if d.Gradients == 0 || d.Encoder != "" || !d.encodable() {
		return ""
	}
	return "with --encoder " + vit.Default + ", a pre-trained encoder (88 MB) draws objects rather than textures"
}

// useNamedEncoder takes Options.Encoder.
func (d *draft) useNamedEncoder() error {
	if d.settings.Guide == nil && d.settings.Direct == nil {
		return terminal.Usage(terminal.Public(errors.New("--encoder needs --method default or direct, a base that draws pixels, and at most 500 classes")))
	}
	if d.longerSide() < d.minEncodedSide() && d.settings.Direct == nil {
		d.notes = append(d.notes, problem.TooSmall.Errorf("the encoder draws no objects in such images of less than %d pixels: a larger --size makes better use of it", d.minEncodedSide()))
	}
	name, err := fromConfig(d.Encoder, d.Beside)
	name = cmp.Or(d.EncoderName, name)
	d.encoder = encoder{name, d.Encoder, name}
	return err
}

// downloadEncoder takes the hub's, unless the owner has named one.
func (d *draft) downloadEncoder() error {
	if d.Encoder != "" {
		return nil
	}
	folder, _, err := d.Hub.Download(vit.Default)
	if err != nil {
		return terminal.Public(fmt.Errorf("these images need the pre-trained encoder, which is not on this machine: "+
			"name its folder with --encoder FOLDER (in Python, encoder=FOLDER), "+
			"or accept poorer results with --encoder none. %w", err))
	}
	d.encoder = encoder{vit.Default, folder, "facebook/dinov2-small, 88 MB, downloaded"}
	return nil
}

// requireEncoder takes the owner's encoder, or else the hub's.
func (d *draft) requireEncoder() error {
	switch {
	case d.encoder.name != "":
		return nil
	case d.Encoder != "":
		return d.useNamedEncoder()
	}
	return d.downloadEncoder()
}

// withEncoder changes the tuned settings of a run with a guide to those for an encoder.
func withEncoder(r *phase.Run, encoder string) error {
	g := r.Spec.Guide
	g.Encoder = encoder
	g.Steps = g.Steps * 3 / 2
	g.EncoderSteps = usualEncoderSteps
	const minBlobSide = 64 // in smaller images, a blob is the subject itself
	if image, m := r.Base.Codec().Image, r.Spec.Mixture; m.Current() {
		m.Blobs = min(image.H, image.W) >= minBlobSide
	}
	g.FastSteering = true
	g.FastEncoding = true
	// The refinement's gain is measured only without the encoder.
	r.Spec.Sample.RefineNoise = 0
	r.Spec.Sample.SteerAgain = false
	return divideBudget(r)
}

// addEncoder puts the draft's encoder into its guide, for an allocation.
func (d *draft) addEncoder(ctx context.Context, a allocation) error {
	if d.settings.Direct != nil {
		d.setDirectLinear()
		d.notes = append(d.notes, problem.UsesEncoder.Errorf("the classifier uses DINOv2 (%s), which must not have been trained on your images", d.encoder.description))
		return nil
	}
	d.scoreCurves()
	d.settings.EncoderFolder = d.encoder.folder
	if err := withEncoder(d.run(), d.encoder.name); err != nil {
		return err
	}
	if err := d.fitToNoise(ctx); err != nil {
		return err
	}
	d.tuned = d.settings.Clone()
	d.settings.Guide.EncoderSteps = a.encoderSteps
	d.notes = append(d.notes, problem.UsesEncoder.Errorf(
		"the guide uses DINOv2 (%s), which must not have been trained on your images; each of the %s synthetic images is optimised with it for %d steps",
		d.encoder.description, terminal.Grouped(a.images), a.encoderSteps))
	return nil
}
