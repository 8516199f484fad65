package kernel

import "golang.org/x/sys/cpu"

// int8Zero is added to the inputs, for the instructions take them without a sign.
const int8Zero = 128

// hasDotProducts of bytes is a variable for the tests, which also run the kernels without them.
var hasDotProducts = cpu.X86.HasAVX512VNNI

func runToInt8(a *toInt8Args) {
	switch active {
	case avx512:
		toInt8AVX512(a)
	case avx2:
		toInt8AVX2(a)
	default:
		toInt8Portable(a)
	}
}

func runInt8Product(tokens int, a *int8Args) {
	switch {
	case active == avx512 && hasDotProducts:
		int8DotsAVX512(int8Rows, tokens, a)
	case active == avx512:
		int8PairsAVX512(int8Rows, tokens, a)
	case active == avx2:
		int8PairsAVX2(int8Rows, tokens, a)
	default:
		int8ProductPortable(tokens, a)
	}
}
