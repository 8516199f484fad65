package pipeline

import (
	"context"
	"fmt"
	"math"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/model/distill"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/model/prototype"
	"github.com/dploda/dploda/model/teacher"
)

// settings are the numbers of a draft. They follow from the nominal size, the number
// of classes and (ε, δ).
type settings struct {
	batch, steps, copies int
	rate, ema            float64
	prototypes           *config.Prototypes // nil: the base has no such channel, or they would be noise
	noPrototypes         string             // why not, if the base has the channel
	teacher              float64            // its ε; 0: the base has no encoder, or it would be noise
	distill              float64            // the same of the clusters
	images               int
}

// The steps that a draft chooses from, and the noise against signal of a step that it
// accepts for more steps: a little above the recorded MNIST run's.
var draftSteps = []int{60, 100, 150, 250, 400, 600, 900}

const draftNoise = 0.3

// mostDrawnBytes bounds the pixels of a draft's synthetic images: a cluster can hand over as many.
const mostDrawnBytes = 256 << 20

// chooseSettings scales what worked on MNIST and the demo's images
// (docs/results) to the nominal size and ε.
func (d *draft) chooseSettings() (settings, error) {
	n, classes := d.nominal, len(d.found.Classes)
	s := settings{batch: 512, steps: draftSteps[0], copies: 1, rate: 0.03, images: 10_000}
	if d.Epsilon < 3 {
		s.batch, s.rate = 1024, 0.02 // more noise: fewer and surer steps
	}
	s.batch = max(1, min(s.batch, n/3))
	// Copies cost time and no budget; few images have time for them.
	switch {
	case n < 5_000:
		s.copies = 4
	case n < 20_000:
		s.copies = 2
	}
	if n < 20_000 {
		s.images = 5_000
	}
	s.images = max(min(s.images, mostDrawnBytes/d.base.Codec().Size()/100*100), 10*classes)
	if s.teacher = d.chooseTeacher(); s.teacher > 0 {
		s.distill = d.chooseDistill()
	}
	if !d.base.PrototypeChannel() {
		return s, nil
	}
	var err error
	if s.prototypes, err = choosePrototypes(d.base, n, classes, d.Epsilon, d.Delta); s.prototypes == nil {
		s.noPrototypes = "too few images a class: their means would be noise"
	}
	return s, err
}

// chooseTeacher gives one half of ε, if the classes then stand well clear of its noise.
func (d *draft) chooseTeacher() (epsilon float64) {
	classes, t := len(d.found.Classes), config.DefaultTeacher()
	if _, err := d.base.TeachersEncoder(); err != nil || classes < 2 || d.nominal < fewImages || d.nominal*classes > mostTaught {
		return 0
	}
	t.Epsilon = d.Epsilon / 2
	z, err := teacherNoise(t, d.Delta, account.AddRemove)
	if err != nil || float64(d.nominal/classes) < 4*teacher.LeastCount(z*teacher.Norm) {
		return 0
	}
	return t.Epsilon
}

// chooseDistill gives the clusters 0.6 of ε, if the encoder can paint and a class can afford several.
func (d *draft) chooseDistill() (epsilon float64) {
	if d.base.Encoder == nil || d.base.Encoder.Invertible() != nil {
		return 0
	}
	c := config.DefaultDistill()
	c.Epsilon = twoDigitsUp(min(0.6*d.Epsilon, 20)) // very large ones compose to their sum, and would leave nothing
	z, err := clustersNoise(c, d.Delta, account.AddRemove)
	if err != nil || distill.Affordable(d.nominal/len(d.found.Classes), z*distill.Norm) < 2 {
		return 0
	}
	return c.Epsilon
}

// mostTaught bounds images times classes for a draft's teacher: each of its steps takes all of
// both, and a sum of so many leaves each a coarse grid.
const mostTaught = 2_000_000

// mostClusters is how many prototypes a class gets at most.
const mostClusters = 8

// choosePrototypes spends 0.3·√ε, and never more than 0.3 of ε, on prototypes: by itself
// about a tenth of what fine-tuning may cost. A cluster must stand clear of its count's
// noise; where none would, there are no prototypes.
func choosePrototypes(base *pretrained.Base, nominal, classes int, epsilon, delta float64) (*config.Prototypes, error) {
	share := 0.3 * min(epsilon, math.Sqrt(epsilon))
	perClass := float64(nominal) / float64(classes)
	for _, rounds := range []int{4, 1} { // one round: class means alone
		z, err := account.Calibrate(share, delta, 1, rounds+prototypesReserve, nil, account.AddRemove)
		if err != nil {
			return nil, fmt.Errorf("the noise of the prototypes: %w", err)
		}
		z = twoDigitsUp(z)
		p := prototype.Spec{Classes: classes, Clusters: 1, Channels: base.PrototypeChannels(), Side: base.Config.SampleHeight, Rounds: rounds, Centred: base.Autoencoder != nil}
		noise := z * p.Norm()
		clusters := min(mostClusters, int(perClass/max(2*p.LeastCount(noise), p.PixelNoise(noise, 1)/mostPixelNoise)))
		if rounds == 1 {
			clusters = min(clusters, 1)
		}
		if clusters > 1 || rounds == 1 && clusters == 1 {
			return &config.Prototypes{Clusters: clusters, Rounds: rounds, NoiseMultiplier: z, Size: p.Side}, nil
		}
	}
	return nil, nil
}

// twoDigitsUp rounds up to two digits.
func twoDigitsUp(x float64) float64 {
	unit := math.Pow10(int(math.Floor(math.Log10(x))) - 1)
	up := math.Ceil(x/unit) * unit
	return math.Round(up*1e6) / 1e6 // as it is written
}

// widen doubles a batch whose noise exceeds what the images can teach, as that of a large
// base's many parameters does, if there is one that does not.
func (d *draft) widen(ctx context.Context, r *resolved) error {
	spec := *r.spec
	for ; spec.Finetune.Batch <= d.nominal/3; spec.Finetune.Batch *= 2 {
		if err := ctx.Err(); err != nil {
			return err
		}
		own := *r
		own.spec = &spec
		at, err := own.at(d.Epsilon)
		if err != nil {
			return nil // the forecast says why there is no such run
		}
		if n := noiseOf(at.finetune(), spec.Finetune.Beta1); n.Step <= mostStep && n.Run <= mostRun {
			d.settings.batch, r.spec = spec.Finetune.Batch, &spec
			return nil
		}
	}
	return nil
}

// lengthen takes as many steps as keep the noise of a step small, and what depends on
// their number.
func (d *draft) lengthen(ctx context.Context, r *resolved) error {
	low, high := 0, len(draftSteps) // the longest accepted lies in [low, high)
	for high-low > 1 {
		if err := ctx.Err(); err != nil {
			return err
		}
		mid := (low + high) / 2
		spec := *r.spec
		spec.Finetune.Steps = draftSteps[mid]
		own := *r
		own.spec = &spec
		at, err := own.at(d.Epsilon)
		if err != nil || noiseOf(at.finetune(), spec.Finetune.Beta1).Step > draftNoise {
			high = mid // also where there is no such run: the shortest says why
			continue
		}
		low = mid
	}
	d.settings.steps = draftSteps[low]
	switch { // an average over about a tenth of the run
	case d.settings.steps >= 400:
		d.settings.ema = 0.98
	case d.settings.steps >= 100:
		d.settings.ema = 0.97
	default:
		d.settings.ema = 0.95
	}
	return nil
}
