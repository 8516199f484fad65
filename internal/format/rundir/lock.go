package rundir

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/dploda/dploda/internal/system/disk"
)

// Lock locks the file until it is closed or the process ends, however it
// ends. folder is what the lock stands for in errors.
func Lock(path, folder string) (*disk.Lock, error) {
	lock, err := disk.TryLock(path, 0o644)
	switch {
	case errors.Is(err, disk.ErrLocked):
		err = fmt.Errorf("another dploda works in %s; wait until it ends, or choose another folder with --out", folder)
	case errors.As(err, new(*fs.PathError)):
		err = Explain(path, err)
	case err != nil:
		err = fmt.Errorf("cannot lock %s: choose a folder on this machine's disk with --out, or have its file system mounted with locks: %w", path, err)
	}
	return lock, err
}
