//go:build !amd64

package kernel

func addRowsAssembly(_, _, _ []float32) bool { return false }
