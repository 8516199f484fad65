package guide

import (
	"math"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/phase"
)

const (
	// The steps before the means change the texture's features, which so cannot be cached. They take at most maxUncached
	// images of a unit, and uncachedSignal times as many units as their noise multiplier.
	maxUncached, uncachedSignal = 16, 1400
	// The encoder reads so many images of a unit, and the same in all steps. Source: a limit on time.
	maxSlow = 8
	// One unit in so many validates the classifier and gives no gradient. Below the second number of units twice as many do,
	// or the noise would hide what they report. Source: a choice, not measured.
	validationEvery, fewUnits = 8, 200
)

// A selection says which of a step's units are read, and which of these validate. A unit's own pixels decide both.
type selection struct {
	fraction        float64 // that is read in the steps which thin the units
	scale           float64 // the fraction of a batch that is in the means and tallies
	validationEvery int
	reads           func(t *guideTask, images []uint32, round int) bool
	validates       func(r *reader, images []uint32) bool
}

// selection returns the selection for a model's steps within the whole mechanism.
func (p *guide) selection(m *model, whole plan.Mechanism) selection {
	s := selection{min(1, uncachedSignal/p.stepSignal(whole)), 1, validationEvery, readsByCoin, validatesByCoin}
	if m.Slow {
		s.fraction = p.run.Thinning(whole)
		s.scale = s.fraction
	}
	if p.run.Spec.Nominal() < fewUnits {
		s.validationEvery /= 2
	}
	return s
}

func (p *guide) stepSignal(m plan.Mechanism) float64 {
	return p.run.Batch(m) / max(m.NoiseMultiplier(), 1)
}

// selected returns the images of a unit that the next step reads.
func (t *guideTask) selected(images []uint32) []uint32 {
	most, round := maxUncached, int(t.step)
	if t.Slow {
		most, round = maxSlow, 0
	} else if t.stage() >= meanStage {
		return images
	}
	if !t.reads(t, images, round) {
		return nil
	}
	return phase.Subsample(images, most, round)
}

// readsByCoin reports whether a round reads a unit. Each round takes another stretch of the coins' range.
func readsByCoin(t *guideTask, images []uint32, round int) bool {
	return math.Mod(t.coins.Of(images)+float64(float64(round)*t.fraction), 1) < t.fraction
}

// validatesByCoin reports whether a unit validates. It uses the coin's last bits, which are independent of whether the
// unit is read.
func validatesByCoin(r *reader, images []uint32) bool {
	return uint64(r.coins.Of(images)*0x1p53)%uint64(r.validationEvery) == 0
}
