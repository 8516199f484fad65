//go:build !amd64 && !arm64

package kernel

const int8Zero = 0

func runToInt8(a *toInt8Args) { toInt8Portable(a) }

func runInt8Product(tokens int, a *int8Args) { int8ProductPortable(tokens, a) }
