package audit

import (
	"context"
	"testing"
)

// Blind guesses would pass for more than ε = 2 with probability below 1e-40.
func TestAWholeRunMustHideItsCanariesAndItsControlShowThem(t *testing.T) {
	for _, c := range []struct{ leaks, controlLeaks bool }{{false, true}, {true, true}, {false, false}} {
		report, err := Run(t.Context(), Options{Parts: "C", WholeRun: func(_ context.Context, present []bool, _, _ float64, noise bool) ([]float64, error) {
			scores := make([]float64, len(present))
			for i, there := range present {
				if there && (noise && c.leaks || !noise && c.controlLeaks) {
					scores[i] = 1
				}
			}
			return scores, nil
		}})
		if err != nil || report.Pass != (!c.leaks && c.controlLeaks) {
			t.Errorf("%+v: %+v, %v", c, report, err)
		}
	}
}
