package clip

import (
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// roundedWithin reports, exactly, whether x rounded to the nearest integers has an L2 norm of at most norm, which
// must be below 2³¹. It is false if x has a NaN or an Inf. The length of x is a multiple of 16.
func roundedWithin(x []float32, norm int64) bool {
	if len(x)%kernel.Lanes != 0 || norm < 0 || norm > math.MaxInt32 {
		panic("clip: roundedWithin needs whole vectors and a norm of 31 bits")
	}
	room := uint64(norm * norm)
	for _, square := range roundedSquares(x) {
		if square > room {
			return false
		}
		room -= square
	}
	return true
}

var unscaled = [kernel.Lanes]float64(slices.Repeat([]float64{1}, kernel.Lanes))

// roundedSquaresPortable returns partial sums. One of them is at least 2⁶² if a value is no 32-bit integer, or a sum overflows.
func roundedSquaresPortable(x []float32) [kernel.Lanes]uint64 {
	q := kernel.Quantize(x, &unscaled)
	if slices.Contains(q.Valid[:], false) {
		q.SquaredNorm[0] = math.MaxUint64
	}
	return q.SquaredNorm
}
