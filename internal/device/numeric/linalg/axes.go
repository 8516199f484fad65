package linalg

import (
	"runtime"
	"slices"
	"sync"
)

// PrincipalAxes turns its first argument, whose rows are a guess, into about the first principal axes of some centred rows, and returns
// their variances. dim is a multiple of 16. It takes six orthogonal iterations (Golub and Van Loan, section 8.2.4), on all
// threads, whose number changes no bit.
func PrincipalAxes(flat, rows []float32, dim int) (variances []float32) {
	const iterations, ridge = 6, 1e-3 // the ridge keeps the rank full
	axes, variances := slices.Collect(slices.Chunk(flat, dim)), make([]float32, len(flat)/dim)
	for range iterations {
		var threads sync.WaitGroup
		for some := range slices.Chunk(flat, (len(axes)/runtime.GOMAXPROCS(0)+1)*dim) {
			threads.Go(func() { applyCovariance(some, rows, dim, ridge) })
		}
		threads.Wait()
		for i, axis := range axes {
			for _, earlier := range axes[:i] {
				AddScaled(axis, -Inner(axis, earlier), earlier)
			}
			variances[i] = Norm(axis)
			Scale(axis, 1/variances[i])
		}
	}
	return variances
}

// applyCovariance multiplies each of the vectors by the rows' covariance plus a ridge.
func applyCovariance(vectors, rows []float32, dim int, ridge float32) {
	const cached = 1 << 16 // values of a block of rows, which stays in the cache
	previous := Scaled(float32(dim)/float32(len(rows)), vectors)
	Scale(vectors, ridge)
	for block := range slices.Chunk(rows, max(cached/dim/4, 1)*4*dim) { // kernels multiply four rows at a time
		n := len(block) / dim
		coordinates := make([]float32, len(vectors)/dim*n)
		products(coordinates, block, previous, dim)
		for i := range len(vectors) / dim {
			AddRows(vectors[i*dim:][:dim], coordinates[i*n:][:n], block)
		}
	}
}
