package clip

import "github.com/dploda/dploda/internal/device/cpu/kernel"

// roundedSquares saves kernel.Quantize's conversions to float64.
func roundedSquares(x []float32) (sums [kernel.Lanes]uint64) {
	if len(x) == 0 || kernel.Level() == "portable" {
		return roundedSquaresPortable(x)
	}
	roundedSquaresAVX2(&sums, &x[0], len(x))
	return sums
}

//go:noescape
func roundedSquaresAVX2(sums *[kernel.Lanes]uint64, x *float32, n int)
