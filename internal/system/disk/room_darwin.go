package disk

import "syscall"

// blockSize is what a file system counts its room in; how much it likes to be given at once is
// another field here.
func blockSize(s *syscall.Statfs_t) uint64 { return uint64(s.Bsize) }
