package draft

import (
	"testing"

	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// The guide's own test covers the units that it leaves out of a step.
func TestNoPhaseLosesSignalAsTheUnitsGrow(t *testing.T) {
	testtier.Need(t, "calibrates many runs")
	t.Parallel()
	for _, epsilon := range []float64{1, 10} {
		best := map[string]float64{}
		for _, units := range []int{100, 1000, 16_000, 32_000, 112_000, 1_000_000, 10_000_000} {
			_, spec := draftOf(t, twoClasses(t), Options{Epsilon: epsilon, Delta: 1e-8, Nominal: units})
			r, err := runplan.Resolve(spec)
			must(t, err)
			for p, m := range r.Releases() {
				signal := r.Signal(m)
				if share := p.About().HoldOut; share > 0 {
					signal = share * float64(units) / m.NoiseMultiplier()
				}
				t.Logf("ε %g, %d units, %s: %.0f", epsilon, units, m.Phase, signal)
				// A share is written with two digits.
				if best[m.Phase] = max(best[m.Phase], signal); signal < 0.95*best[m.Phase] {
					t.Errorf("ε %g: %s has a signal of %.0f with %d units, and of %.0f with fewer", epsilon, m.Phase, signal, units, best[m.Phase])
				}
			}
		}
	}
}
