package guide

import (
	"math"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/pipeline/internal/phase"
)

const (
	// The steps before the means change the texture's features, which so cannot be cached. They take at most maxUncached
	// images of a unit, and uncachedSignal times as many units as their noise multiplier.
	maxUncached, uncachedSignal = 16, 1400
	// All steps take the same images for slow statistics, and at most maxSlow of a unit.
	maxSlow = 8
	// One unit in validationEvery gives no gradient. On the others, a classifier that has memorised them would beat chance.
	// Below fewUnits twice as many do, or the noise would hide what they report.
	validationEvery, fewUnits = 8, 200
)

// A selection says which of a step's units are read, and which of these validate. A unit's own pixels decide both.
type selection struct {
	fraction float64 // that is read in the steps which thin the units
	// legacyEvery is 0 unless phase.Run.LegacySelection. Then one unit in legacyEvery is read.
	legacyEvery     uint32
	validationEvery int
}

// selection is for a model's steps within the whole mechanism.
func (p *guide) selection(m *model, whole plan.Mechanism) selection {
	signal := p.run.Batch(whole) / max(whole.NoiseMultiplier(), 1)
	if p.run.LegacySelection {
		return p.legacySelection(m, signal)
	}
	s := selection{fraction: min(1, uncachedSignal/signal), validationEvery: validationEvery}
	if m.Slow {
		s.fraction = p.run.Thinning(whole)
	}
	if p.run.Spec.Nominal() < fewUnits {
		s.validationEvery /= 2
	}
	return s
}

// scale is the fraction of a batch that is in a model's means and tallies. A legacy run takes them for whole.
func (s selection) scale(m *model) float64 {
	if m.Slow && s.legacyEvery == 0 {
		return s.fraction
	}
	return 1
}

// selected are those of a unit's images that the next step reads.
func (t *guideTask) selected(images []uint32) []uint32 {
	most, round := maxUncached, int(t.step)
	if t.Slow {
		most, round = maxSlow, 0
	} else if t.stage() >= meanStage {
		return images
	}
	if !t.reads(images, round) {
		return nil
	}
	return phase.Subsample(images, most, round)
}

// reads takes other units in each round.
func (t *guideTask) reads(images []uint32, round int) bool {
	if t.legacyEvery > 0 {
		return t.legacyReads(images, round)
	}
	return math.Mod(t.coins.Of(images)+float64(float64(round)*t.fraction), 1) < t.fraction
}

// validates reads the coin's last bits, which say nothing of whether the unit is read.
func (r *reader) validates(images []uint32) bool {
	if r.legacyEvery > 0 {
		return r.legacyValidates(images)
	}
	return uint64(r.coins.Of(images)*0x1p53)%uint64(r.validationEvery) == 0
}
