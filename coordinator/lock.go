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

// InUseError is ErrInUse with the directory and the process that holds it.
type InUseError struct {
	Dir string
	PID string
}

func (e *InUseError) Error() string {
	return fmt.Sprintf("the state directory %s %v (pid %s); wait until it ends or choose another with --state", e.Dir, ErrInUse, e.PID)
}

func (e *InUseError) Unwrap() error { return ErrInUse }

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
		return &InUseError{Dir: dir, PID: holder}
	}
	return fmt.Errorf("the state directory %s cannot be locked, so that a second process could spend from the same ledger unseen: "+
		"have its file system mounted with locks, or move the folder to this machine's disk: %w", dir, err)
}
