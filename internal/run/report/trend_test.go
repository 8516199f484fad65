package report

import (
	"math"
	"math/rand/v2"
	"testing"
)

// A rate of 1 % gives over 20 of 1,000 with a probability of 0.002.
func TestOnlyALossThatChangesIsShown(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, steps := range []int{8, 24, 100, 2000} {
		var noise, falling int
		for range 1000 {
			y := make([]float64, steps)
			for i := range y {
				y[i] = 0.3 + 0.05*random.NormFloat64()
			}
			if changes(y) {
				noise++
			}
			for i := range y {
				y[i] += 0.4 * math.Exp(-3*float64(i)/float64(steps))
			}
			if changes(y) {
				falling++
			}
		}
		if noise > 20 || steps >= 24 && falling < 900 {
			t.Errorf("of 1,000 series of %d steps, %d of noise are shown, and %d that fall", steps, noise, falling)
		}
	}
}
