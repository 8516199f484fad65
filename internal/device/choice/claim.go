//go:build unix

package choice

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// runtimeVariable is the folder of the locks that keep two workers off one GPU.
const runtimeVariable = "XDG_RUNTIME_DIR"

// Claim makes this process the one worker of its GPUs on this machine, until it ends: two
// compute no faster than one, and take twice the memory. Processors are for all.
func (d *Device) Claim() error {
	for _, c := range d.cards {
		if err := c.claim(); err != nil {
			return err
		}
	}
	return nil
}

func (c card) claim() error {
	if c.Simulated {
		return errors.New("a simulated GPU computes nothing, and serves no cluster")
	}
	// Compute nodes inherit folders from the login node that they do not have. The lock only
	// saves memory, so a worker that can take it nowhere starts without.
	for _, folder := range []string{os.Getenv(runtimeVariable), os.TempDir(), "/tmp"} {
		if folder == "" {
			continue
		}
		switch err := lock(filepath.Join(folder, "dploda-gpu-"+c.UUID+".lock")); {
		case err == nil:
			return nil
		case errors.Is(err, unix.EWOULDBLOCK):
			return fmt.Errorf("another worker of this machine computes on GPU %d already: give each its own with --device cuda:N, or this one --device cpu", c.Ordinal)
		}
	}
	return nil
}

// lock locks a file until the process ends.
func lock(path string) error {
	// Of another user's file Linux allows no creation in a folder for all.
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if errors.Is(err, fs.ErrNotExist) {
		fd, err = unix.Open(path, unix.O_RDONLY|unix.O_CREAT|unix.O_CLOEXEC, 0o644)
	}
	if err != nil {
		return err
	}
	if err = unix.Flock(fd, unix.LOCK_EX|unix.LOCK_NB); err != nil {
		unix.Close(fd)
	}
	return err
}
