package clip

import (
	"slices"
	"testing"

	"github.com/dploda/dploda/dp/plan"
)

// Scaling keeps contributions within Delta where the grid is fine enough. The
// exact check holds even where it is not: on this grid, which no valid mechanism
// has, rounding alone could move a vector by ten units and Delta is four.
func TestTheExactCheckHoldsWhereScalingFails(t *testing.T) {
	m := plan.Mechanism{Phase: "test", Dim: 400, Delta: 4, ClipNorm: 1}
	g := make([]float32, m.Dim)
	g[0], g[1] = 100, 100
	eachPath(t, func(t *testing.T, p path) {
		if v := p.contribution(g, 1, 0, m); !isZero(v) {
			t.Errorf("a vector of %d and %d is within %d", v[0], v[1], m.Delta)
		}
	})
}

// A mechanism that claims fewer coordinates leaves no room for their rounding, which only the exact check sees.
func TestScaleChecksTheRoundedNorm(t *testing.T) {
	for delta, want := range map[int64]bool{15: false, 16: true} { // 64 values round to 2, for a norm of 16
		if got := scale(slices.Repeat([]float32{1}, 64), plan.Mechanism{Delta: delta, ClipNorm: 1, Dim: 1}); got != want {
			t.Errorf("at Δ %d the check says %v", delta, got)
		}
	}
}
