//go:build unix

package disk

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// NoFollow is the flag of os.OpenFile that keeps it from following a symbolic link.
const NoFollow = syscall.O_NOFOLLOW

// IsFull reports whether err says that a disk or a quota is full.
func IsFull(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }

// HasOneName reports whether a file is known to have no other hard link.
func HasOneName(f *os.File) bool {
	var stat syscall.Stat_t
	return syscall.Fstat(int(f.Fd()), &stat) == nil && stat.Nlink == 1
}

// Rename is os.Rename.
func Rename(from, to string) error { return os.Rename(from, to) }

// SyncFolder makes the names in a folder durable.
func SyncFolder(path string) error {
	d, err := os.Open(path)
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Sync()
}

// CreateUnlinked creates a file in dir that disappears when it is closed or the process ends.
func CreateUnlinked(dir, prefix string) (*os.File, error) {
	f, err := CreateTemp(dir, prefix, 0o600)
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// MakePrivate creates a folder, and any missing above it, for this user alone.
func MakePrivate(dir string) error { return os.MkdirAll(dir, 0o700) }

// Restrict closes an existing folder to other users.
func Restrict(dir string) error { return os.Chmod(dir, 0o700) }

func createNew(path string, mode fs.FileMode) (*os.File, error) {
	return os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, mode)
}

func lockFile(f *os.File) error   { return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) }
func unlockFile(f *os.File) error { return syscall.Flock(int(f.Fd()), syscall.LOCK_UN) }
