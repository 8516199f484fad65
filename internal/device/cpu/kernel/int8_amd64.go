package kernel

import "golang.org/x/sys/cpu"

// int8Zero is added to the inputs, for the instructions take them without a sign.
const int8Zero = 128

// hasDotProducts of bytes is a variable for the tests, which also run the kernels without them.
var hasDotProducts = cpu.X86.HasAVX512VNNI
