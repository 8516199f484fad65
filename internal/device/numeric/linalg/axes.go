package linalg

import "slices"

// PrincipalAxes turns its first argument, whose rows are a guess, into about the first principal axes of some centred rows, and returns
// their variances. dim is a multiple of 16. It takes six orthogonal iterations (Golub and Van Loan, section 8.2.4).
func PrincipalAxes(flat, rows []float32, dim int) (variances []float32) {
	const iterations, blockRows, ridge = 6, 64, 1e-3 // a block stays in the cache; the ridge keeps the rank full
	axes, variances := slices.Collect(slices.Chunk(flat, dim)), make([]float32, len(flat)/dim)
	for range iterations {
		previous := Scaled(float32(dim)/float32(len(rows)), flat)
		Scale(flat, ridge)
		for block := range slices.Chunk(rows, blockRows*dim) {
			for i, axis := range axes {
				AddRows(axis, MatVec(block, previous[i*dim:][:dim]), block)
			}
		}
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
