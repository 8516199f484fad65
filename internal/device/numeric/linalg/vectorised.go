package linalg

import (
	"math"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// Scaled returns factor times x.
func Scaled(factor float32, x []float32) []float32 {
	y := make([]float32, len(x))
	kernel.AddScaled(y, factor, x)
	return y
}

// Sum adds x up in 16 chains.
func Sum(x []float32) (sum float32) {
	var lanes [kernel.Lanes]float32
	whole := len(x) / kernel.Lanes
	kernel.PlaneSums(kernel.Extent{C: 1, H: 1, W: whole}, lanes[:], 0, kernel.View{Data: x})
	return addUp(addUp(0, lanes[:]), x[whole*kernel.Lanes:])
}

// addUp adds the values to sum in their order.
func addUp(sum float32, values []float32) float32 {
	for _, v := range values {
		sum += v
	}
	return sum
}

var origin = []int32{0}

// Inner is Dot for long vectors: it sums in 16 chains, and so has other last bits.
func Inner(a, b []float32) float32 {
	var lanes [kernel.Lanes]float32
	whole := len(a) / kernel.Lanes
	kernel.LaneProduct(lanes[:], a, b, &kernel.ProductSpec{
		A: origin, B: origin, DstO: origin, DstT: origin, Rows: 1, Cols: whole, APix: kernel.Lanes, BPix: kernel.Lanes,
	}, false)
	return addUp(0, lanes[:]) + Dot(a[whole*kernel.Lanes:], b[whole*kernel.Lanes:])
}

// productRows is how many rows of a matrix products takes at once, so that their chains overlap.
const productRows = 12

// MatVec returns the [Inner] of x with each row of a matrix. The length of x is a multiple of 16.
func MatVec(matrix, x []float32) []float32 {
	y := make([]float32, len(matrix)/len(x))
	products(y, matrix, x, len(x))
	return y
}

// products sets y, [vector][row], to the [Inner] of each of some vectors with each row of a matrix. dim is a multiple of 16.
func products(y, matrix, vectors []float32, dim int) {
	const together = 3 // vectors
	var offsets, byRow [productRows]int32
	var byVector [together]int32
	for i := range offsets {
		offsets[i], byRow[i] = int32(i*dim), int32(i*kernel.Lanes)
	}
	for i := range byVector {
		byVector[i] = int32(i * productRows * kernel.Lanes)
	}
	var lanes [together * productRows * kernel.Lanes]float32
	rows, count := len(matrix)/dim, len(vectors)/dim
	for row := 0; row < rows; row += productRows {
		for vector := 0; vector < count; vector += together {
			m, n := min(together, count-vector), min(productRows, rows-row)
			kernel.LaneProduct(lanes[:], vectors[vector*dim:], matrix[row*dim:], &kernel.ProductSpec{
				A: offsets[:m], B: offsets[:n], DstO: byVector[:m], DstT: byRow[:n], Rows: 1, Cols: dim / kernel.Lanes, APix: kernel.Lanes, BPix: kernel.Lanes,
			}, false)
			for i, first := range byVector[:m] {
				for j, at := range byRow[:n] {
					y[(vector+i)*rows+row+j] = addUp(0, lanes[first+at:][:kernel.Lanes])
				}
			}
		}
	}
}

// Norm is the L2 norm, but at least 1e-10, so that it can divide.
func Norm(x []float32) float32 { return Sqrt(Inner(x, x) + 1e-20) }

// Pack is the inverse of Unpack.
func Pack(packed, matrix []float32, n int) {
	packed = packed[:Triangle(n)]
	for i, at := 0, 0; i < n; i++ {
		at += copy(packed[at:], matrix[i*n+i:(i+1)*n])
	}
	kernel.Combine(packed, math.Sqrt2, packed, 0, packed)
	for i := range n {
		packed[0], packed = matrix[i*n+i], packed[n-i:]
	}
}

// MapEigenvalues returns a symmetric matrix of side n with f applied to its eigenvalues.
func MapEigenvalues(matrix []float32, n int, f func(float32) float32) []float32 {
	mapped := make([]float32, n*n)
	values, vectors := Eigen(matrix, n)
	for k, value := range values {
		vector, kept := vectors[k*n:][:n], f(value)
		for i, v := range vector {
			kernel.AddScaled(mapped[i*n:][:n], kept*v, vector)
		}
	}
	return mapped
}

// JamesStein moves an estimate toward a prior by the share of their squared distance that noise of sigma explains.
func JamesStein(estimate, prior []float32, sigma float32) {
	kernel.AddScaled(estimate, -1, prior)
	keep := max(0, 1-sigma*sigma*float32(len(estimate))/(Inner(estimate, estimate)+1e-20))
	kernel.Combine(estimate, keep, estimate, 1, prior)
}

// Congruence replaces a matrix m of side n, a multiple of 16, by w m w. scratch has room for two matrices.
func Congruence(m, w, scratch []float32, n int) { kernel.Congruence(m, w, scratch, n, false) }
