package latent

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// Neighbouring floats differ in the lowest byte alone, and a small set of them has many ties.
func TestRadixSortAgreesWithAStableSort(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	for range 100 {
		brightness := make([]float32, r.IntN(1100))
		want := make([]uint32, len(brightness))
		for i := range brightness {
			tied := math.Float32frombits(math.Float32bits(0.5) + r.Uint32N(4))
			brightness[i], want[i] = []float32{tied, -tied, float32(r.NormFloat64())}[r.IntN(3)], uint32(i)
		}
		slices.SortStableFunc(want, func(i, j uint32) int { return cmp.Compare(brightness[i], brightness[j]) })
		if got := byBrightness(brightness); !slices.Equal(got, want) {
			t.Fatalf("%d pixels are in the order %v, want %v", len(got), got, want)
		}
	}
}
