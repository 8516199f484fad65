package linalg

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSelectAgreesWithSorting(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	for range 500 {
		x, distinct := make([]float32, 1+random.IntN(40)), 1+random.IntN(60)
		for i := range x {
			x[i] = float32(random.IntN(distinct) - 9)
		}
		for k, want := range slices.Sorted(slices.Values(x)) {
			if got := Select(slices.Clone(x), k); got != want {
				t.Fatalf("element %d of %v is %v, want %v", k, x, got, want)
			}
		}
	}
}
