package draft

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/run/runplan"
)

// maxSampleBytes bounds the pixels of a draft's synthetic images, and so their time and disk space.
const maxSampleBytes = 5000 * 3 * 128 * 128

// chooseSettings sets all that does not describe the images.
func (d *draft) chooseSettings() error {
	d.settings = config.RunSpec{Data: config.Data{NominalSize: d.nominal, Public: d.Public, Attributes: d.found.Attributes, Annotations: d.annotations()}, Privacy: config.Privacy{Epsilon: d.Epsilon, Delta: d.Delta}, Sites: d.sites}
	r := d.run()
	if d.found.Annotations != nil && (!d.guided() || d.Method == methodDirect) {
		if err := d.leaveOutAnnotations(); err != nil {
			return err
		}
		return d.chooseSettings()
	}
	if d.Method != methodLoDA && d.Method != methodDirect {
		d.settings.Mixture = config.DefaultMixture()
	}
	recommendScore(r, d.testUnits, d.grouping != dataset.Grouping{}, d.Proposal)
	if d.sites != nil { // which agree on one score before they choose the encoder
		d.scoreCurves()
	}
	d.settings.Score = cmp.Or(d.jointScore, d.settings.Score)
	if d.Method == methodDirect {
		return d.chooseDirect()
	}
	err := setTuned(r, d.grouped())
	d.tuned = d.settings.Clone()
	return err
}

// scoreCurves lets the score, if there is one, find the AUC and the sensitivity of the encoder's direct classifier.
func (d *draft) scoreCurves() {
	if d.settings.Score == nil || d.jointScore != nil {
		return
	}
	score := *d.settings.Score // which copies of the draft share
	score.Specificity = config.UsualSpecificity
	d.settings.Score = &score
}

// run shares the draft's settings.
func (d *draft) run() *phase.Run {
	r := &phase.Run{Base: d.base, Classes: d.classes(), Attributes: d.found.Attributes.Schema(), Regions: d.settings.JointData().Annotations.Schema(), Spec: &d.settings}
	if d.sites != nil {
		r.Attributes = d.sites.Attributes.Schema()
	}
	return r
}

// usual is the allocation of a draft that has the default settings.
func (d *draft) usual() allocation {
	return allocation{images: d.settings.Sample.Images, gradients: gradientsOf(d.settings.Finetune)}
}

// with returns a copy of such a draft, with the settings of an allocation.
func (d *draft) with(ctx context.Context, a allocation) (*draft, error) {
	usual := d.usual()
	d = new(*d)
	if d.notes = slices.Clone(d.notes); a == usual {
		return d, nil
	}
	d.settings = *d.settings.Clone()
	s := &d.settings
	if a.encoder {
		if err := d.addEncoder(ctx, a); err != nil {
			return nil, err
		}
	}
	s.Sample.Images = a.images
	switch {
	case a.layouts:
		if err := drawLayouts(d.run(), a.gradients); err != nil {
			return nil, err
		}
		d.notes = append(d.notes, problem.Aside.New(aboutGradients(s.Finetune)))
	case d.Method == methodLoDA:
		s.Finetune = scaleTraining(s.Finetune, a.gradients, d.allUnits(), maxLoDASteps)
	case a.gradients != usual.gradients:
		s.Finetune = scaleTraining(s.Finetune, a.gradients, d.allUnits(), maxSteps)
	default:
		return d, nil
	}
	err := d.fitToNoise(ctx)
	if a.layouts {
		fitRateToSteps(&s.Finetune)
	}
	return d, err
}

// boundImages keeps a number of synthetic images within maxSampleBytes, with ten for each class.
func boundImages(r *phase.Run, images int) int {
	return max(min(images, maxSampleBytes/r.Base.Codec().Size()/100*100), 10*len(r.Classes))
}

func (d *draft) boundImages(images int) int { return boundImages(d.run(), images) }

func (d *draft) fitToNoise(ctx context.Context) error {
	return cmp.Or(fitToNoise(&d.settings, d.plan), ctx.Err())
}

// fitToNoise chooses what depends on the calibrated noise of DP-SGD. plan is that of s as it stands.
func fitToNoise(s *config.RunSpec, plan func() (*runplan.Plan, error)) error {
	if s.Mixture == nil { // lodaAlone has its own rule for the rate
		return keepSignal(s, plan)
	}
	r, err := plan()
	if err != nil {
		return err
	}
	at, err := r.AtEpsilon(s.Privacy.Epsilon)
	// Poisson samples are not quite Gaussian, and may compose to a little more than their shares.
	if errors.As(err, new(*runplan.NoRoomError)) && s.Guide != nil && s.Guide.Share > 0.2 {
		scaleShares(s, 0.99)
		return fitToNoise(s, plan)
	}
	if err == nil { // else the forecast says why there is no such run
		fitLearningRate(&s.Finetune, at.Training().Total().NoiseMultiplier())
	}
	return nil
}
