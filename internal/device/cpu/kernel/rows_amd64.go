package kernel

// rowsArgs are the arguments of [AddRows] on n times 16 columns. row is in bytes.
type rowsArgs struct {
	dst, weights, matrix *float32
	n, rows, row         int
}

func (a *rowsArgs) run() {
	if active == avx512 {
		addRowsAVX512(a)
		return
	}
	addRowsAVX2(a)
}

// addRowsAssembly reports whether it has done the work of [AddRows]. It leaves large matrices,
// for assembly cannot be preempted.
func addRowsAssembly(dst, weights, matrix []float32) bool {
	n := len(dst)
	if active == portable || n < Lanes || len(weights) == 0 || n*len(weights) > maxFlat {
		return false
	}
	last := laneVector(dst[n-Lanes:]) // overlaps the whole groups, unless they are all
	a := rowsArgs{dst: &dst[0], weights: &weights[0], matrix: &matrix[0], n: n / Lanes, rows: len(weights), row: 4 * n}
	a.run()
	if n%Lanes != 0 {
		a.dst, a.matrix, a.n = &last[0], &matrix[n-Lanes], 1
		a.run()
		copy(dst[n-Lanes:], last[:])
	}
	return true
}
