package disk

import (
	"cmp"
	"syscall"
)

// blockSize is what a file system counts its room in. Bsize is how much it likes to be given at
// once, which is more on some mounts; kernels before 2.6 told nothing else.
func blockSize(s *syscall.Statfs_t) uint64 { return uint64(cmp.Or(s.Frsize, s.Bsize)) }
