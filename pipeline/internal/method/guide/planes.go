package guide

import (
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/numeric/dct"
	"github.com/dploda/dploda/model/fmath"
)

// Workers must agree bit for bit, so every product in this package is rounded before it is added.

func sqrt(x float32) float32 { return float32(math.Sqrt(float64(x))) }

func dot(a, b []float32) (sum float32) {
	for i, v := range a {
		sum += float32(v * b[i])
	}
	return sum
}

func scaled(factor float32, x []float32) []float32 {
	y := make([]float32, len(x))
	kernel.AddScaled(y, factor, x)
	return y
}

// A pool takes Gaussian averages of square planes, on a grid of the same or a smaller side.
type pool struct {
	*dct.Separable
	adjoint *dct.Separable
	area    int // of a pooled plane
}

// newPool has a standard deviation of sigma input pixels.
func newPool(in, out int, sigma float64) pool {
	rows := make([][]float32, out)
	for to := range rows {
		row, total := make([]float32, in), float32(0)
		for from := range row {
			// The tail is cut off, since subnormal weights would slow every product down.
			if z := float64((2*to+1)*in-(2*from+1)*out) / (float64(2*out) * sigma); math.Abs(z) < 6 {
				row[from] = float32(fmath.Exp(-z * z / 2))
			}
			total += row[from]
		}
		rows[to] = scaled(1/total, row)
	}
	return pool{
		dct.NewSeparable([2]int{in, in}, [2]int{out, out}, func(_, to, from int) float32 { return rows[to][from] }),
		dct.NewSeparable([2]int{out, out}, [2]int{in, in}, func(_, from, to int) float32 { return rows[to][from] }),
		out * out,
	}
}

// sumOfProducts multiplies a and b value by value, and sums their planes.
func sumOfProducts(a, b []float32, area int) []float32 {
	sum := make([]float32, area)
	for ; len(a) > 0; a, b = a[area:], b[area:] {
		for i := range sum {
			sum[i] += float32(a[i] * b[i])
		}
	}
	return sum
}

// modulated multiplies each of x's planes by gain.
func modulated(x, gain []float32) []float32 {
	y := slices.Clone(x)
	for plane := range slices.Chunk(y, len(gain)) {
		for i, g := range gain {
			plane[i] *= g
		}
	}
	return y
}

// contrastNorm is planes divided by their local root mean square.
type contrastNorm struct {
	window        pool
	in, gain, out []float32
}

// normalizeContrast leaves contrasts below floor faint.
func normalizeContrast(x []float32, window pool, floor float32) contrastNorm {
	gain := window.Apply(sumOfProducts(x, x, window.area))
	for i, energy := range gain {
		gain[i] = 1 / sqrt(energy+float32(floor*floor))
	}
	return contrastNorm{window, x, gain, modulated(x, gain)}
}

func (n contrastNorm) backward(dOut []float32) []float32 {
	dEnergy := modulated(sumOfProducts(dOut, n.out, n.window.area), modulated(n.gain, n.gain))
	dIn := modulated(dOut, n.gain)
	kernel.AddScaled(dIn, -1, modulated(n.in, n.window.adjoint.Apply(dEnergy)))
	return dIn
}

// highPass subtracts a blur from x.
func highPass(x []float32, blur *dct.Separable) []float32 {
	y := blur.Apply(x)
	kernel.Combine(y, 1, x, -1, y)
	return y
}
