//go:build !linux

package disk

import (
	"io/fs"
	"path/filepath"
)

// SyncTree makes all that was written below a folder durable.
func SyncTree(path string) error {
	return filepath.WalkDir(path, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return SyncFolder(path) // works on files, too
	})
}
