//go:build linux || darwin

package disk

import (
	"fmt"
	"syscall"
)

// Room is how many bytes can still be written to the file system of dir.
func Room(dir string) (bytes uint64, err error) {
	var s syscall.Statfs_t
	if err := syscall.Statfs(dir, &s); err != nil {
		return 0, fmt.Errorf("how much room is left in %s cannot be told: %w", dir, err)
	}
	return uint64(s.Bavail) * blockSize(&s), nil
}
