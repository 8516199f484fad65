package kernel

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestArgMinMaxFindsTheFirstExtremes(t *testing.T) {
	tied := func(r *rand.Rand) float32 { return float32(r.IntN(20)) }
	for _, level := range Levels() {
		use(t, level)
		for n := 1; n < 100; n++ {
			for _, x := range [][]float32{flatVectors(n, normal)[0], flatVectors(n, tied)[0]} {
				if low, high := ArgMinMax(x); low != slices.Index(x, slices.Min(x)) || high != slices.Index(x, slices.Max(x)) {
					t.Fatalf("%s: %d and %d of %v", level, low, high, x)
				}
			}
			if low, high := ArgMinMax(flatVectors(n, special)[0]); min(low, high) < 0 || max(low, high) >= n {
				t.Fatalf("%s: %d and %d of %d special values", level, low, high, n)
			}
		}
	}
}
