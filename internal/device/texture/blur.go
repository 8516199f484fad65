package texture

import (
	"math"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/numeric/fmath"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// Gaussian returns, for each pixel of an output along one axis, the weights of the input's. Their standard
// deviation is sigma output pixels.
func Gaussian(in, out int, sigma float64) (rows [][]float32) {
	const tail = 5.9 // is cut off, since subnormal weights would slow every product down
	for to := range out {
		row := make([]float32, in)
		for from := range row {
			if z := float64((2*to+1)*in-(2*from+1)*out) / (float64(2*in) * sigma); math.Abs(z) < tail {
				row[from] = float32(fmath.Exp(-z * z / 2))
			}
		}
		rows = append(rows, linalg.Scaled(1/linalg.Sum(row), row))
	}
	return rows
}

// A Blur takes [Gaussian] averages of planes on the processor, on a grid of the same or another size.
type Blur struct {
	*kernel.Banded
	Adjoint *kernel.Banded
}

// NewBlur has a standard deviation of sigma output pixels.
func NewBlur(in, out [2]int, sigma float64) Blur {
	rows := [2][][]float32{Gaussian(in[0], out[0], sigma), Gaussian(in[1], out[1], sigma)}
	return Blur{
		kernel.NewBanded(in, out, func(axis, to, from int) float32 { return rows[axis][to][from] }),
		kernel.NewBanded(out, in, func(axis, from, to int) float32 { return rows[axis][to][from] }),
	}
}
