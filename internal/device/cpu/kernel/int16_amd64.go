package kernel

import "golang.org/x/sys/cpu"

// HasInt16 reports whether this processor multiplies faster in int16 than in float32.
func HasInt16() bool { return bestLevel() != portable }

func runInt16Product(rows, groups int, a *summedArgs) {
	switch {
	case active == portable:
		int16ProductPortable(rows, groups, a)
	case active == avx512 && cpu.X86.HasAVX512VNNI:
		avx512Kernels.int16Product[rows][groups].run(a)
	default:
		for g := range groups {
			one := *a
			one.dst, one.dy = offset(a.dst, g*a.dstGroup/4), offset(a.dy, g*a.dyGroup/4)
			avx2Kernels.int16Product[rows][1].run(&one)
		}
	}
}
