//go:build !amd64

package kernel

// HasInt16 reports whether this processor multiplies faster in int16 than in float32. NEON's
// products of int16 are as wide as its fused multiply-adds.
func HasInt16() bool { return false }

func runInt16Product(rows, groups int, a *summedArgs) { int16ProductPortable(rows, groups, a) }
