package phase

import "math"

// Up to so many units, a step reads all. Beyond, it takes a Poisson sample of at least this size.
// Source: a choice between time and noise.
const UsualBatch = 16_000

// BatchFor is the size of a Poisson sample that wastes little of a phase's μ². By the accountant's figures, T steps at a
// rate q cost as much as steps on all units with about 1 + ε(1-q)/(qT) times their squared signal. That only chooses
// the size: the noise is then calibrated to it.
func (r *Run) BatchFor(epsilon float64, steps int) int {
	if r.Spec.Data.Grouped() || r.Base.Traits.Image != r.Base.Thumbnails().Traits.Image { // few of their images fit a cache
		return UsualBatch
	}
	// The fraction of μ² that Poisson sampling may waste, from so many units on. Source: a choice between time and noise.
	const maxOverhead, manyUnits = 0.05, 50_000
	// With more units, the sample shrinks again and the noise in a mean stays as it is.
	// Source: the statistics of so many images fill a worker's cache.
	const ampleUnits = 85_000
	units := float64(r.Spec.Nominal())
	overhead := float64(maxOverhead * min(1, units/manyUnits)) // fewer take little time, and lose more to the score
	excess := max(1, units/ampleUnits)
	allowed := float64((1+overhead)*excess*excess) - 1
	return max(UsualBatch, 1000*int(math.Ceil(units/(1+allowed*float64(steps)/epsilon)/1000)))
}
