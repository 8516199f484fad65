package draft

import (
	"context"
	"errors"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/runplan"
)

// maxSampleBytes bounds the pixels of a draft's synthetic images, and so their time and disk space.
const maxSampleBytes = 5000 * 3 * 128 * 128

// chooseSettings sets all that does not describe the images.
func (d *draft) chooseSettings() error {
	d.settings = config.RunSpec{Data: config.Data{NominalSize: d.nominal, Public: d.Public}, Privacy: config.Privacy{Epsilon: d.Epsilon, Delta: d.Delta}}
	if err := recommend(&phase.Run{Base: d.base, Classes: d.found.Classes, Spec: &d.settings}, d.testUnits, d.grouping != dataset.Grouping{}); err != nil {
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
	at, err := r.AtEpsilon(d.Epsilon)
	// At a very large δ the phases compose to more than usual.
	if s := &d.settings; errors.As(err, new(*runplan.NoRoomError)) && s.Guide != nil && s.Guide.Share > 0.2 {
		s.Mixture.Share, s.Guide.Share = s.Mixture.Share/2, s.Guide.Share/2
		return d.fitToNoise(ctx)
	}
	if err == nil { // else the forecast says why there is no such run
		fitLearningRate(&d.settings.Finetune, at.Training().NoiseMultiplier())
	}
	return ctx.Err()
}
