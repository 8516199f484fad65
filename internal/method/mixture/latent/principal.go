package latent

import (
	"slices"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/draws"
)

// principal returns the largest count eigenvalues of a matrix and their vectors, by subspace iteration. No eigenvalue
// may lie far below -floor. The result is exact where eigenvalues stand out, and any basis among those that do not.
func principal(matrix []float32, n, count int, floor float32) (values, vectors []float32) {
	const iterations, spare = 24, 16
	rank := min(count+spare, n)
	basis := make([]float32, rank*n)
	draws.New(draws.SeedKey(0, "principal")).Stream(0, 0, draws.Init).Normals(basis)
	shift := floor + float32(1e-4*linalg.Sqrt(linalg.Dot(matrix, matrix))) + 1e-6 // makes it positive definite
	for range iterations {
		for i := range rank {
			row := basis[i*n:][:n]
			linalg.WeightedSum(row, shift, row, 1, linalg.Combine(matrix, row))
			for range 2 { // once loses orthogonality in float32
				if i > 0 {
					linalg.AddScaled(row, -1, linalg.Combine(basis[:i*n], linalg.Apply(basis[:i*n], row)))
				}
				linalg.Scale(row, 1/linalg.Sqrt(linalg.Dot(row, row)))
			}
		}
	}
	var projected []float32
	for row := range slices.Chunk(basis, n) {
		projected = append(projected, linalg.Apply(basis, linalg.Combine(matrix, row))...)
	}
	values, weights := linalg.Eigen(projected, rank)
	for w := range slices.Chunk(weights[:count*rank], rank) {
		vectors = append(vectors, linalg.Combine(basis, w)...)
	}
	return values[:count], vectors
}
