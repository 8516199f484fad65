package phase

import (
	"math"

	"github.com/dploda/dploda/dp/plan"
)

// ClassSignal is that of a Forecast for a mechanism of any number of steps: its noise counts as if the
// same budget were spent in the 12 charges for which the verdict's thresholds were found.
func (r *Run) ClassSignal(m plan.Mechanism) float64 {
	return r.Batch(m) / float64(len(r.Classes)) / m.Total().NoiseMultiplier() * math.Sqrt(float64(m.Charges())/12)
}

// Signal is the units of a step over the noise multiplier of all steps together.
func (r *Run) Signal(m plan.Mechanism) float64 {
	return r.Batch(m) / m.Total().NoiseMultiplier() * math.Sqrt(float64(m.Steps))
}
