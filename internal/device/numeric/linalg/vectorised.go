package linalg

import (
	"math"
	"slices"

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

// matVecRows is how many rows MatVec takes at once, so that their chains overlap.
const matVecRows = 6

// MatVec returns the [Inner] of x with each row of a matrix. The length of x is a multiple of 16.
func MatVec(matrix, x []float32) []float32 {
	var rows, sums [matVecRows]int32
	for i := range rows {
		rows[i], sums[i] = int32(i*len(x)), int32(i*kernel.Lanes)
	}
	var lanes [matVecRows * kernel.Lanes]float32
	y := make([]float32, 0, len(matrix)/len(x))
	for part := range slices.Chunk(matrix, matVecRows*len(x)) {
		n := len(part) / len(x)
		kernel.LaneProduct(lanes[:], x, part, &kernel.ProductSpec{
			A: origin, B: rows[:n], DstO: origin, DstT: sums[:n], Rows: 1, Cols: len(x) / kernel.Lanes, APix: kernel.Lanes, BPix: kernel.Lanes,
		}, false)
		for _, at := range sums[:n] {
			y = append(y, addUp(0, lanes[at:][:kernel.Lanes]))
		}
	}
	return y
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
