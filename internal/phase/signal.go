package phase

import (
	"math"

	"github.com/dploda/dploda/dp/plan"
)

// ClassSignal returns Forecast.ClassSignal for a mechanism with any number of steps. The verdict's thresholds were
// found for 12 charges, so the noise is rescaled as if the same budget were spent in 12.
func (r *Run) ClassSignal(m plan.Mechanism) float64 {
	return r.Batch(m) / float64(len(r.Classes)) / m.Total().NoiseMultiplier() * math.Sqrt(float64(m.Charges())/12)
}

// Signal returns the units of a step divided by the noise multiplier of the mean of all steps.
func (r *Run) Signal(m plan.Mechanism) float64 {
	return r.Batch(m) / m.Total().NoiseMultiplier() * math.Sqrt(float64(m.Steps))
}
