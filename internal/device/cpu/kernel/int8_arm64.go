package kernel

import "golang.org/x/sys/cpu"

const int8Zero = 0

// hasDotProducts of bytes is a variable for the tests, which also run the kernels without them.
var hasDotProducts = cpu.ARM64.HasASIMDDP

func runToInt8(a *toInt8Args) {
	if active == neon {
		toInt8NEON(a)
		return
	}
	toInt8Portable(a)
}

func runInt8Product(tokens int, a *int8Args) {
	switch {
	case active == neon && hasDotProducts:
		int8DotsNEON(int8Rows, tokens, a)
	case active == neon:
		int8PairsNEON(int8Rows, tokens, a)
	default:
		int8ProductPortable(tokens, a)
	}
}
