//go:build !linux

package disk

import (
	"io/fs"
	"path/filepath"
)

// SyncTree makes all that was written below a folder durable. It hands every file to the drive and
// then flushes the drive's cache once: a flush for each of many small files takes minutes.
func SyncTree(root string) error {
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return writeOut(path, entry)
	})
	if err != nil {
		return err
	}
	return SyncFolder(root)
}
