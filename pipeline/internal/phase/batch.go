package phase

import "math"

// UsualBatch units are in a step of earlier formats, and of all runs in which more would add time and little else.
const UsualBatch = 16_000

// BatchFor is the size of a Poisson sample that wastes little of a phase's μ². By the accountant's figures, T steps at a
// rate q cost as much as steps on all units with about 1 + ε(1-q)/(qT) times their squared signal. That only chooses
// the size: the noise is then calibrated to it.
func (r *Run) BatchFor(epsilon float64, steps int) int {
	if r.Spec.Data.Grouped() || r.Base.Traits.Image != r.Base.Thumbnails().Traits.Image { // few of their images fit a cache
		return UsualBatch
	}
	const maxOverhead, manyUnits = 0.05, 50_000
	const ampleUnits = 85_000 // the guide's cache holds about so many, and more units only keep their signal
	units := float64(r.Spec.Nominal())
	overhead := float64(maxOverhead * min(1, units/manyUnits)) // fewer take little time, and lose more to the score
	excess := max(1, units/ampleUnits)
	allowed := float64((1+overhead)*excess*excess) - 1
	return max(UsualBatch, 1000*int(math.Ceil(units/(1+allowed*float64(steps)/epsilon)/1000)))
}
