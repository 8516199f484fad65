package dataset

import "golang.org/x/sys/cpu"

// sumRowsSIMD does the work of sumRows where it can. The rows ascend, and their weights have 32 bits.
func sumRowsSIMD(sums []int64, plane []uint8, rows []tap) (done bool) {
	w := len(sums)
	if w < 16 || !cpu.X86.HasAVX2 {
		return false
	}
	_, _ = plane[rows[0].index*w], plane[rows[len(rows)-1].index*w+w-1] // the assembly checks no bounds
	sumRowsAVX2(sums, &plane[0], rows)
	return true
}

//go:noescape
func sumRowsAVX2(sums []int64, plane *uint8, rows []tap)
