// Package dct is the orthonormal discrete cosine transform (DCT-II) of images, along rows, columns
// and channels. Along three channels it gives luma and two opponent colours. It has the same bits
// on every machine.
package dct

import (
	"math"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/model/fmath"
)

// Transform is that of one shape. Goroutines may share it.
type Transform struct {
	shape            device.Shape
	forward, inverse [3][]float32 // the matrices of channels, rows and columns
}

// New returns the transform of values [channel][row][column].
func New(shape device.Shape) *Transform {
	t := &Transform{shape: shape}
	for axis, n := range []int{shape.C, shape.H, shape.W} {
		t.forward[axis], t.inverse[axis] = make([]float32, n*n), make([]float32, n*n)
		for k := range n {
			norm := math.Sqrt(float64(min(k+1, 2)) / float64(n))
			for i := range n {
				_, cos := fmath.SinCos(math.Pi * float64(k*(2*i+1)%(4*n)) / float64(2*n))
				t.forward[axis][k*n+i], t.inverse[axis][i*n+k] = float32(norm*cos), float32(norm*cos)
			}
		}
	}
	return t
}

// Forward returns the coefficients of values, the lowest frequency of each axis first.
func (t *Transform) Forward(values []float32) []float32 { return t.apply(&t.forward, values) }

// Inverse returns the values of coefficients.
func (t *Transform) Inverse(coefficients []float32) []float32 {
	return t.apply(&t.inverse, coefficients)
}

// apply multiplies along the outermost axis and makes it the innermost, three times over.
func (t *Transform) apply(matrices *[3][]float32, src []float32) []float32 {
	dst, product := make([]float32, len(src)), make([]float32, len(src))
	for axis, n := range []int{t.shape.C, t.shape.H, t.shape.W} {
		rest := len(src) / n
		clear(product)
		for k := range n {
			kernel.AddRows(product[k*rest:][:rest], matrices[axis][k*n:][:n], src)
		}
		for k := range n {
			for i, v := range product[k*rest:][:rest] {
				dst[i*n+k] = v
			}
		}
		src = dst
	}
	return dst
}
