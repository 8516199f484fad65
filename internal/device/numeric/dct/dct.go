// Package dct is the orthonormal discrete cosine transform (DCT-II) of images, and other separable
// linear maps. It has the same bits on every machine.
package dct

import (
	"math"
	"sync"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/numeric/fmath"
)

// Basis is value i of basis vector k, of n. Along three channels these are luma and two opponent colours.
func Basis(k, i, n int) float32 {
	cos := fmath.Cos(math.Pi * float64(k*(2*i+1)%(4*n)) / float64(2*n))
	return float32(math.Sqrt(float64(min(k+1, 2))/float64(n)) * cos)
}

// matrices caches Matrix, by n.
var matrices sync.Map

// Matrix returns the n basis vectors as rows. Its callers share it, and must not change it.
func Matrix(n int) []float32 {
	if known, ok := matrices.Load(n); ok {
		return known.([]float32)
	}
	matrix := make([]float32, n*n)
	for i := range matrix {
		matrix[i] = Basis(i/n, i%n, n)
	}
	matrices.Store(n, matrix)
	return matrix
}

// Planes returns the transform of planes of a size, which puts the lowest frequency of each axis first,
// and its inverse.
func Planes(height, width int) (forward, inverse *Separable) {
	size := [2]int{height, width}
	return NewSeparable(size, size, func(axis, k, i int) float32 { return Basis(k, i, size[axis]) }),
		NewSeparable(size, size, func(axis, i, k int) float32 { return Basis(k, i, size[axis]) })
}

// MixChannels returns planes of which plane i is the sum of x's planes j, each times weight(i, j).
func MixChannels(x []float32, channels int, weight func(i, j int) float32) []float32 {
	area, mixed := len(x)/channels, make([]float32, len(x))
	for i := range channels {
		for j := range channels {
			kernel.AddScaled(mixed[i*area:][:area], weight(i, j), x[j*area:][:area])
		}
	}
	return mixed
}

// Transform is the DCT along channels, rows and columns. Goroutines may share it.
type Transform struct {
	channels         int
	colours          []float32 // the Matrix of the channels
	forward, inverse *Separable
}

// New returns the transform of values [channel][row][column].
func New(shape device.Shape) *Transform {
	forward, inverse := Planes(shape.H, shape.W)
	return &Transform{shape.C, Matrix(shape.C), forward, inverse}
}

// Forward returns the coefficients of values.
func (t *Transform) Forward(values []float32) []float32 {
	return MixChannels(t.forward.Apply(values), t.channels, func(k, i int) float32 { return t.colours[k*t.channels+i] })
}

// Inverse returns the values of coefficients.
func (t *Transform) Inverse(coefficients []float32) []float32 {
	return MixChannels(t.inverse.Apply(coefficients), t.channels, func(i, k int) float32 { return t.colours[k*t.channels+i] })
}
