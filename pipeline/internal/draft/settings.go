package draft

import (
	"context"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/pipeline/inputs"
	"github.com/dploda/dploda/pipeline/internal/phase"
)

// maxSampleBytes bounds the pixels of a draft's synthetic images: a cluster can hand over as many.
const maxSampleBytes = 256 << 20

// chooseSettings sets all that does not describe the images.
func (d *draft) chooseSettings() error {
	d.settings = config.RunSpec{Data: config.Data{NominalSize: d.nominal, Public: d.Public}, Privacy: config.Privacy{Epsilon: d.Epsilon, Delta: d.Delta}}
	if err := recommend(&phase.Run{Base: d.base, Classes: d.found.Classes, Spec: &d.settings}, d.testUnits); err != nil {
		return err
	}
	d.settings.Sample.Images = d.boundImages(d.settings.Sample.Images)
	return nil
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
	if at, err := r.AtEpsilon(d.Epsilon); err == nil { // else the forecast says why there is no such run
		fitLearningRate(&d.settings.Finetune, at.Training().NoiseMultiplier())
	}
	return ctx.Err()
}

// useTestImages chooses the settings again if the folder has private test images that a run can score.
func (d *draft) useTestImages() error {
	if d.Public || d.found.TestImages == 0 {
		return nil
	}
	spec, err := d.parse()
	if err != nil || spec.Data.Kind == config.KindFolder && !spec.Data.Split.HasTest() {
		return err
	}
	var units *dataset.Units
	images, err := inputs.Reader{Kept: d.Known.Kept, Read: d.Known.Read}.Test(spec.Data, d.found.Folder)
	if err == nil {
		units, err = inputs.Units(spec.Data, d.found.Folder, images)
	}
	if err != nil {
		d.notes = append(d.notes, "The score does not use the folder's test images: "+inputs.ForOwner(err))
		return nil
	}
	d.testUnits = units.Len()
	return d.chooseSettings()
}
