package linalg

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestDifferencesFollowTheirFormulaWithThePortableBits(t *testing.T) {
	random, x := rand.New(rand.NewPCG(1, 2)), make([]float32, 100)
	for i := range x {
		x[i] = float32(random.NormFloat64())
	}
	plus, minus := []int32{0, 7, 50, 3, 21}, []int32{9, 7, 1, 44, 20}
	for n := 1; n <= 50; n++ {
		got, portable := make([]float32, 2*n), make([]float32, 2*n)
		Differences(got[:n], got[n:], x, plus, minus)
		if differencesPortable(portable[:n], portable[n:], x, plus, minus); !slices.Equal(got, portable) {
			t.Fatalf("%d values are %v, and in portable Go %v", n, got, portable)
		}
		for i := range n {
			var mean, square float64
			for k := range plus {
				d := float64(x[i+int(plus[k])] - x[i+int(minus[k])])
				mean, square = mean+d/5, square+d*d/5
			}
			if deviation := math.Sqrt(square - mean*mean); math.Abs(float64(got[i])-mean)+math.Abs(float64(got[n+i])-deviation) > 1e-5 {
				t.Fatalf("value %d of %d has the mean %v and the deviation %v, want %v and %v", i, n, got[i], got[n+i], mean, deviation)
			}
		}
	}
}
