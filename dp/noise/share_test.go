package noise

import (
	"math"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/testkit/ledgertest"
)

// The variance of 20,000 draws has a relative deviation of 1 %, so it is off by 7 % with a probability
// below 1e-10. That of the whole noise, or of a fifth, is off by far more.
func TestAShareLeavesOnlyUnderAMask(t *testing.T) {
	m, err := mechanism(t, 20_000).Shared(5, 4)
	if err != nil {
		t.Fatal(err)
	}
	r := ledgertest.Receipt(t, m)
	sum, memory := exact(t, m, r.PlanID())
	if _, err := AddNoise(sum, r, NewSource(m)); err == nil {
		t.Fatal("a share is released as a noised sum")
	}
	variance := 0.0
	masked, err := AddShare(sum, r, NewSource(m), func(share []int32) []int32 {
		for _, v := range share {
			variance += math.Pow(float64(v-secretValue)/float64(m.SigmaInt), 2) / float64(len(share))
		}
		return []int32{42}
	})
	if err != nil || !slices.Equal(masked, []int32{42}) || math.Abs(4*variance-1) > 0.07 {
		t.Errorf("got %v and %v, with %.3f of the variance, want a quarter", masked, err, variance)
	}
	if slices.Max(memory) != 0 || slices.Min(memory) != 0 || r.Live() {
		t.Error("the share is still in memory, or its receipt is live")
	}
}
