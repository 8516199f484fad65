package denoise

import (
	"context"
	"fmt"
	"math"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/pretrained"
)

const (
	// leastGain is the dB by which a network must beat its own noisy input to count as a denoiser.
	leastGain = 3
	// leastLead is the dB, on average over Levels, by which another reading must beat the assumed one.
	leastLead = 2
)

// CheckAssumed refuses a base that has a Doubt. It also refuses one whose files do not say how it was trained, if it
// denoises test patterns clearly better as another type of network than the assumed one. It reads no private image.
func CheckAssumed(ctx context.Context, base *pretrained.Base, dev device.Device, threads int) error {
	if base.Doubt != nil || !base.Assumed {
		return base.Doubt
	}
	images := patterns(base.Codec().Source(), 8)
	assumed, err := Measure(ctx, base, images, dev, threads)
	if err != nil {
		return err
	}
	best, lead := base.Traits, float64(leastLead)
	for _, prediction := range []diffusion.Prediction{diffusion.Epsilon, diffusion.Velocity} {
		for _, schedule := range []diffusion.Schedule{diffusion.Linear, diffusion.Cosine} {
			other := *base
			other.Traits.Prediction, other.Traits.Schedule = prediction, schedule
			if other.Traits == base.Traits {
				continue
			}
			scores, err := Measure(ctx, &other, images, dev, threads)
			if err != nil {
				return err
			}
			if ahead := scores.mean() - assumed.mean(); ahead > lead && scores.denoises() {
				best, lead = other.Traits, ahead
			}
		}
	}
	if best == base.Traits {
		return nil
	}
	return fmt.Errorf("base %s has no %s, and does not behave like diffusers' default of %s on the %s schedule: "+
		"it denoises %.0f dB better as %s on the %s one. Save the scheduler that it was trained with into its folder, "+
		"by scheduler.save_pretrained", base.Source, pretrained.SchedulerFile, base.Traits.Prediction, base.Traits.Schedule,
		lead, best.Prediction, best.Schedule)
}

// mean returns the base's mean PSNR.
func (scores Scores) mean() float64 {
	var sum float64
	for _, s := range scores {
		sum += s.Base
	}
	return sum / float64(len(scores))
}

// denoises reports whether the base is well ahead of its input, whose PSNR is 20·log₁₀(2/σ), at the middle level.
func (scores Scores) denoises() bool {
	s := scores[len(scores)/2]
	return s.Base > 20*math.Log10(2/s.Noise)+leastGain
}

// patterns returns n smooth images, which any trained network can denoise.
func patterns(shape device.Shape, n int) [][]float32 {
	images := make([][]float32, n)
	for k := range images {
		images[k] = make([]float32, shape.Len())
		across, down := math.Sincos(float64(k))
		for i := range images[k] {
			x, y := float64(i%shape.W)/float64(shape.W), float64(i/shape.W%shape.H)/float64(shape.H)
			images[k][i] = float32(0.7 * math.Sin(5*(across*x+down*y)+float64(k)))
		}
	}
	return images
}
