//go:build !amd64

package dataset

func sumRowsSIMD([]int64, []uint8, []tap) (done bool) { return false }
