//go:build !amd64

package dataset

func sumLeadingColumns([]int64, []uint8, []tap) (n int) { return 0 }
