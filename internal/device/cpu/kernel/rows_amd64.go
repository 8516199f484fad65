package kernel

// addRowsAssembly reports whether it has done the work of [AddRows]. It leaves large matrices,
// for assembly cannot be preempted.
func addRowsAssembly(dst, weights, matrix []float32) bool {
	n := len(dst)
	if active == portable || n < Lanes || len(weights) == 0 || n*len(weights) > maxFlat {
		return false
	}
	last := laneVector(dst[n-Lanes:]) // overlaps the whole groups, unless they are all
	a := rowsArgs{dst: &dst[0], weights: &weights[0], matrix: &matrix[0], n: n / Lanes, rows: len(weights), row: 4 * n}
	assembly().addRows.run(&a)
	if n%Lanes != 0 {
		a.dst, a.matrix, a.n = &last[0], &matrix[n-Lanes], 1
		assembly().addRows.run(&a)
		copy(dst[n-Lanes:], last[:])
	}
	return true
}
