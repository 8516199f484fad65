package clip

import (
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestRoundedWithinIsExact(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		x, scale, sum := make([]float32, 16*random.IntN(9)), math.Ldexp(1, random.IntN(27)), new(big.Int)
		for i := range x {
			x[i] = float32(math.Round(scale*random.NormFloat64()) / 2) // with ties
			v := int64(math.RoundToEven(float64(x[i])))
			sum.Add(sum, big.NewInt(v*v))
		}
		floor := new(big.Int).Sqrt(sum).Int64()
		for _, norm := range []int64{floor, floor + 1} {
			if got := roundedWithin(x, norm); got != (sum.Int64() <= norm*norm) {
				t.Fatalf("a squared norm of %v is within %d: %v", sum, norm, got)
			}
		}
	}
}

func TestRoundedWithinRefusesOverflows(t *testing.T) {
	for _, odd := range []float64{math.NaN(), math.Inf(1), math.Inf(-1), 1 << 31, -1 << 31, 1 << 32} {
		for at := range 32 {
			x := make([]float32, 32)
			if x[at] = float32(odd); roundedWithin(x, math.MaxInt32) {
				t.Errorf("%v at %d passes", odd, at)
			}
		}
	}
	for _, v := range []float32{1 << 30, 1 << 31} {
		if roundedWithin(slices.Repeat([]float32{v}, 256), math.MaxInt32) {
			t.Errorf("squares of %v pass, whose sums wrap to zero", v)
		}
	}
}
