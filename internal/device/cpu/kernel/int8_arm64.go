package kernel

import "golang.org/x/sys/cpu"

const int8Zero = 0

// hasDotProducts of bytes is a variable for the tests, which also run the kernels without them.
var hasDotProducts = cpu.ARM64.HasASIMDDP
