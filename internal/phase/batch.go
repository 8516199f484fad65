package phase

import "math"

// UsualBatch is the number of units up to which a step reads all of them. With more, it takes a Poisson sample of at
// least this size. Source: a choice between time and noise.
const UsualBatch = 16_000

// BatchFor returns the size of a Poisson sample that wastes little of a phase's μ² (see share.go). By the accountant's
// figures, T steps at the sampling rate q cost as much as steps on all units whose squared signal is about 1 +
// ε(1-q)/(qT) times as large. That estimate only chooses the size; the noise is then calibrated exactly.
func (r *Run) BatchFor(epsilon float64, steps int) int {
	if r.Spec.Data.Grouped() || r.Base.Traits.Image != r.Base.Thumbnails().Traits.Image { // few such images fit the cache, so a large batch is slow
		return UsualBatch
	}
	// Poisson sampling may waste the fraction maxOverhead of μ² from manyUnits on. Source: a choice between time and
	// noise.
	const maxOverhead, manyUnits = 0.05, 50_000
	// Above ampleUnits the sampling rate falls further, so that the noise in a mean stays the same. Source: the
	// statistics of this many images fill a worker's cache.
	const ampleUnits = 85_000
	units := float64(r.Spec.Nominal())
	overhead := float64(maxOverhead * min(1, units/manyUnits)) // fewer units take little time anyway, and lose more to the score
	excess := max(1, units/ampleUnits)
	allowed := float64((1+overhead)*excess*excess) - 1
	return max(UsualBatch, 1000*int(math.Ceil(units/(1+allowed*float64(steps)/epsilon)/1000)))
}
