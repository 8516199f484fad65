package guide

import (
	"hash/crc32"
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
	// legacyEvery is 0 unless phase.Run.LegacySelection. Then one unit in legacyEvery is read, and its first image alone decides.
	legacyEvery     uint32
	validationEvery int
}

// selection is for a model's steps within the whole mechanism.
func (p *guide) selection(m *model, whole plan.Mechanism) selection {
	signal := p.run.Batch(whole) / max(whole.NoiseMultiplier(), 1)
	fraction, every := min(1, uncachedSignal/signal), max(1, int(signal/(uncachedSignal/2)))
	if m.Slow {
		fraction, every = p.run.Thinning(whole), max(1, p.run.Spec.Nominal()/maxBatch)
	}
	if p.run.LegacySelection {
		return selection{1 / float64(every), uint32(every), validationEvery}
	}
	s := selection{fraction: fraction, validationEvery: validationEvery}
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
func (s *source) selected(images []uint32) []uint32 {
	most, round := maxUncached, int(s.step)
	if s.Slow {
		most, round = maxSlow, 0
	} else if s.stage() >= meanStage {
		return images
	}
	if !s.reads(images, round) {
		return nil
	}
	return phase.Subsample(images, most, round)
}

// reads takes other units in each round.
func (s *source) reads(images []uint32, round int) bool {
	if n := s.legacyEvery; n > 0 {
		return n == 1 || (crc32.ChecksumIEEE(s.Data.Image(int(images[0])))+uint32(round))%n == 0
	}
	return math.Mod(s.coins.Of(images)+float64(float64(round)*s.fraction), 1) < s.fraction
}

// validates reads the coin's last bits, which say nothing of whether the unit is read.
func (r *reader) validates(images []uint32) bool {
	if r.legacyEvery > 0 {
		return crc32.ChecksumIEEE(r.quantised(int(images[0])))%validationEvery == 0
	}
	return uint64(r.coins.Of(images)*0x1p53)%uint64(r.validationEvery) == 0
}
