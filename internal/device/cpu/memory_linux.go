package cpu

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// adviseHugePages asks for pages of 2 MiB, which many distributions give only on request. The
// channels of a pixel lie on as many small pages, more than the processor remembers.
func adviseHugePages(s []float32) {
	const hugePage = 2 << 20
	bytes := unsafe.Slice((*byte)(unsafe.Pointer(&s[0])), 4*len(s))
	skip := int(-uintptr(unsafe.Pointer(&s[0])) % hugePage)
	if whole := (len(bytes) - skip) / hugePage * hugePage; whole > 0 {
		_ = unix.Madvise(bytes[skip:skip+whole], unix.MADV_HUGEPAGE) // a kernel without them is only slower
	}
}
