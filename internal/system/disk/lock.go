package disk

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// Lock is a file that this process has locked. The kernel drops the lock when the process ends,
// however it ends.
type Lock struct{ *os.File }

// ErrLocked is the error of TryLock where another process holds the file.
const ErrLocked = syscall.EWOULDBLOCK

// TryLock locks a file, which it creates if need be, without waiting.
func TryLock(path string, mode fs.FileMode) (*Lock, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, mode)
	if err != nil {
		return nil, err
	}
	if err := lockFile(f); err != nil {
		f.Close()
		return nil, err
	}
	return &Lock{f}, nil
}

// Close ends the lock for all that share the file: closing it is not enough while a child that
// was just forked has not yet executed its program.
func (l *Lock) Close() error {
	return errors.Join(unlockFile(l.File), l.File.Close())
}
