package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// SyncTree makes all that was written below a folder durable: at once, for a sync of each of
// many small files takes minutes.
func SyncTree(path string) error {
	d, err := os.Open(path)
	if err != nil {
		return err
	}
	defer d.Close()
	if err := unix.Syncfs(int(d.Fd())); err != nil {
		return &os.PathError{Op: "sync", Path: path, Err: err}
	}
	return nil
}
