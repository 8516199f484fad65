package kernel

import "golang.org/x/sys/cpu"

// HasInt16 reports whether this processor multiplies faster in int16 than in float32.
func HasInt16() bool { return bestLevel() != portable }

func runToInt16(a *toInt16Args) {
	switch active {
	case avx512:
		toInt16AVX512(a)
	case avx2:
		toInt16AVX2(a)
	default:
		toInt16Portable(a)
	}
}

func runInt16Product(rows, groups int, a *summedArgs) {
	switch {
	case active == portable:
		int16ProductPortable(rows, groups, a)
	case active == avx512 && cpu.X86.HasAVX512VNNI:
		int16ProductAVX512(rows, groups, a)
	default:
		for g := range groups {
			one := *a
			one.dst, one.dy = offset(a.dst, g*a.dstGroup/4), offset(a.dy, g*a.dyGroup/4)
			int16ProductAVX2(rows, 1, &one)
		}
	}
}
