package checkpoint

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/dploda/dploda/internal/system/disk"
)

// WriteFile writes b to path atomically. The file is durable when WriteFile returns, and only this user can read
// it.
func WriteFile(path string, b []byte) error {
	f, err := disk.CreateTemp(filepath.Dir(path), temporary, 0o600)
	if err != nil {
		return explain(path, err)
	}
	_, err = f.Write(b)
	if err == nil {
		err = f.Sync()
	}
	if err2 := f.Close(); err == nil {
		err = err2
	}
	if err == nil {
		err = disk.Rename(f.Name(), path)
	}
	if err == nil {
		return disk.SyncFolder(filepath.Dir(path))
	}
	_ = os.Remove(f.Name())
	return explain(path, err)
}

// Probe checks that dir can be written: it writes and syncs a small file there, and removes it again.
func Probe(dir string) error {
	f, err := os.CreateTemp(dir, temporary+"*")
	if err == nil {
		_, err = f.Write(make([]byte, 4<<10))
		err = errors.Join(err, f.Sync(), f.Close(), os.Remove(f.Name()))
	}
	if err != nil {
		return explain(dir, err)
	}
	return nil
}

// RemoveTemporary removes the half-written files that crashes left in dir and below. Call it before this package
// writes anything there, because it cannot tell such a file from one that is being written.
func RemoveTemporary(dir string) error {
	return filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil // somebody else has removed it meanwhile
		}
		if err != nil || d.IsDir() || !strings.HasPrefix(d.Name(), temporary) {
			return err
		}
		return os.Remove(path)
	})
}

// MakeDirectory makes dir and any missing parents, accessible to this user alone. They are durable when it returns.
func MakeDirectory(dir string) error {
	if info, err := os.Stat(dir); err == nil && info.IsDir() {
		return nil
	}
	parent := filepath.Dir(dir)
	if parent != dir {
		if err := MakeDirectory(parent); err != nil {
			return err
		}
	}
	if err := disk.MakePrivate(dir); err != nil {
		return explain(dir, err)
	}
	return disk.SyncFolder(parent)
}
