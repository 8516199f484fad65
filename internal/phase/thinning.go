package phase

import (
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/plan"
)

// Coins have a number in [0, 1) for each unit, which is a hash of all its images and depends on no other unit.
type Coins []float64 // by image

// Coins returns the coins of the worker's units. Coins for different purposes are independent.
func (w *Worker) Coins(purpose string) Coins {
	coins := make(Coins, w.Data.Len())
	for unit, coin := range dataset.Coins([]byte(purpose), w.Data, w.Units) {
		for _, image := range w.Units.Images(unit) {
			coins[image] = coin
		}
	}
	return coins
}

// Of returns the coin of the unit that has these images.
func (c Coins) Of(images []uint32) float64 { return c[images[0]] }

// Thinning returns the fraction of the units that a mechanism passes through an encoder. It caps the ratio of signal to
// noise, and not the number of units: with a fixed number, a step's Poisson sample of them would shrink as the data set
// grows.
func (r *Run) Thinning(m plan.Mechanism) float64 {
	// The guide's encoder reads units until Signal reaches signalPerEpsilon times ε, where ε counts as at least
	// minEpsilon. Source: what 32,000 units give at ε = 10.
	const signalPerEpsilon, minEpsilon = 5300, 10
	signal := signalPerEpsilon * max(r.Spec.Privacy.Epsilon, minEpsilon) * max(1, 1/m.Total().NoiseMultiplier()) // with hardly any noise, a mean still needs units
	return min(1, signal/r.Signal(m))
}

// Misses is the expected number of misses of a Cache with entries of this size, over a mechanism's steps on a fraction of the units.
func (r *Run) Misses(m plan.Mechanism, fraction float64, bytes int) (misses float64) {
	units := float64(fraction * float64(r.Spec.Nominal()))
	for range m.Steps {
		misses += float64(m.SampleRate() * (units - min(misses, float64(CacheBytes/bytes))))
	}
	return misses
}
