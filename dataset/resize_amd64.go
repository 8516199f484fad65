package dataset

import "golang.org/x/sys/cpu"

// sumLeadingColumns does the work of sumRows on the first n columns. The rows ascend, and their weights
// have 32 bits.
func sumLeadingColumns(sums []int64, plane []uint8, rows []tap) (n int) {
	if n = len(sums); n < 16 || !cpu.X86.HasAVX2 {
		return 0
	}
	_ = plane[rows[0].index*n:][(rows[len(rows)-1].index-rows[0].index+1)*n-1] // the assembly checks no bounds
	sumRowsAVX2(sums, &plane[0], rows)
	return n
}

//go:noescape
func sumRowsAVX2(sums []int64, plane *uint8, rows []tap)
