package kernel

// AddRows adds to dst the rows of a matrix, each times its weight. It has the bits of [AddScaled]
// on one row after another, and keeps the sums in registers.
func AddRows(dst, weights, matrix []float32) {
	checkLen("matrix", len(matrix), len(weights)*len(dst))
	if addRowsAssembly(dst, weights, matrix) {
		return
	}
	for i, w := range weights {
		AddScaled(dst, w, matrix[i*len(dst):][:len(dst)])
	}
}

// rowsArgs are the arguments of [AddRows] on n times 16 columns. row is in bytes.
type rowsArgs struct {
	dst, weights, matrix *float32
	n, rows, row         int
}
