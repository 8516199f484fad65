package coordinator

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/dploda/dploda/internal/system/disk"
)

// ErrInUse is the error where another process holds the state directory.
var ErrInUse = errors.New("is in use by another dploda process")

// lockDirectory holds a state directory for one process.
func lockDirectory(dir string) (*disk.Lock, error) {
	path := filepath.Join(dir, "lock")
	lock, err := disk.TryLock(path, 0o600)
	if errors.As(err, new(*fs.PathError)) {
		return nil, fmt.Errorf("the state directory %s cannot be locked: %w", dir, err)
	}
	if err != nil {
		holder, _ := disk.ReadAtMost(path, 32)
		return nil, notLocked(dir, strings.TrimSpace(string(holder)), err)
	}
	lock.Truncate(0)
	fmt.Fprintln(lock, os.Getpid()) // for people only; the lock is the kernel's
	return lock, nil
}

// notLocked explains why a state directory could not be locked.
func notLocked(dir, holder string, err error) error {
	if errors.Is(err, disk.ErrLocked) {
		return fmt.Errorf("the state directory %s %w (pid %s); wait until it ends or choose another with --state", dir, ErrInUse, holder)
	}
	return fmt.Errorf("the state directory %s cannot be locked, so that a second process could spend from the same ledger unseen: "+
		"have its file system mounted with locks, or move the folder to this machine's disk: %w", dir, err)
}
