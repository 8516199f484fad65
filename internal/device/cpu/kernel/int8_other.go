//go:build !amd64 && !arm64

package kernel

const int8Zero = 0

var hasDotProducts = false
