//go:build unix && !linux

package disk

import (
	"io/fs"
	"os"
	"syscall"
)

// writeOut is fsync(2). On macOS, File.Sync is F_FULLFSYNC, which also flushes the drive's cache.
func writeOut(path string, _ fs.DirEntry) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	for {
		if err := syscall.Fsync(int(f.Fd())); err != syscall.EINTR {
			return os.NewSyscallError("fsync", err)
		}
	}
}
