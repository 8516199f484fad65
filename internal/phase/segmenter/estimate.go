package segmenter

import (
	"context"
	"math"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/phase/section"
)

// Measure tests the segmenter without noise.
func (s *Segmenter) Measure(ctx context.Context, images dataset.Dataset, annotation func(image int) regions.Annotation, units [][]uint32) (*section.Segmentation, error) {
	vectors, err := s.Vectors(ctx, images, annotation, units)
	sum := make([]float64, s.Dim())
	for _, v := range vectors {
		for i, value := range v {
			sum[i] += float64(value)
		}
	}
	return s.Estimate(sum, 0), err
}

// Estimate reads a sum of units' vectors, each of whose values has noise of sigma.
func (s Spec) Estimate(sum []float64, sigma float64) *section.Segmentation {
	pooled, fixed, kinds := s.norms()
	r := &section.Segmentation{Dice: dice(sum, pooled, sigma), Fixed: dice(sum[moments:], fixed, sigma)}
	for k := range s.Dim()/moments - 2 {
		r.Kinds = append(r.Kinds, section.KindDice{Name: s.Kinds[k], Dice: dice(sum[(2+k)*moments:], kinds, sigma)})
	}
	r.Verdict = verdict(r.Dice, r.Fixed)
	return r
}

// dice estimates a Dice from its noised moments. It returns nil if the number of units is too small for the noise.
func dice(sum []float64, norm float32, sigma float64) *section.Dice {
	units, score := (sum[hit]+sum[miss])/float64(norm), section.NewScore(sum[hit], sum[miss], sigma)
	if units <= 0 || score.Accuracy == nil {
		return nil
	}
	// The variance among units is d(1-d) minus the mean spread. The spread is lowered by sigma, so that noise does not
	// make the variance look too small.
	d, within := *score.Accuracy, max(sum[spread]-sigma, 0)/spreadWeight/(sum[hit]+sum[miss])
	const prior = 2 // add two units of the largest variance, since a few real ones may agree by chance
	variance := (units*max(d*(1-d)-within, 0) + prior/4.0) / (units + prior)
	return &section.Dice{Value: d, Error: math.Sqrt(score.Error*score.Error + variance/(units+1))}
}

const (
	clearly = 2.5 // standard errors
	// ClearGain is a usual difference between the Dice of a segmenter and that of a fixed mask.
	ClearGain = 0.2
)

// UnitsNeeded returns how many held-out units detect a ClearGain about half of the time, if the units' Dice has a
// standard deviation of 0.25.
func (s Spec) UnitsNeeded(sigma float64) float64 {
	pooled, fixed, _ := s.norms()
	// The gain's variance on n units is sampling/n + noise/n².
	const sampling, allowed = 2 * 0.25 * 0.25, ClearGain * ClearGain / (clearly * clearly)
	noise := sigma * sigma / 2 * float64(1/(pooled*pooled)+1/(fixed*fixed))
	return (sampling + math.Sqrt(sampling*sampling+4*allowed*noise)) / (2 * allowed)
}

// verdict treats the two errors as independent. They are mostly correlated, so the verdict is cautious.
func verdict(learned, fixed *section.Dice) section.Verdict {
	const leastGain, smallGain = 0.02, 0.1
	if learned == nil || fixed == nil {
		return section.TooFewUnits
	}
	switch gain, margin := learned.Value-fixed.Value, clearly*math.Hypot(learned.Error, fixed.Error); {
	case gain > max(margin, leastGain):
		return section.BeatsFixedMask
	case gain+margin < smallGain:
		return section.LikeFixedMask
	}
	return section.TooFewUnits
}
