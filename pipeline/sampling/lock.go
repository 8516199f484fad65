package sampling

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
)

// A whole sampling holds the folder's lock throughout. A shard holds it only while it begins and
// while it ends, and a lock of its own in between.

const (
	lockFile = "lock"
	// shardPatience is how long a shard waits for the folder's lock, under which another may copy all images.
	shardPatience = time.Hour
	lockRetry     = 100 * time.Millisecond
)

// lockFolder takes the folder's lock. Only a shard waits for it.
func (f *sampling) lockFolder(ctx context.Context, obs watch.Observer) (err error) {
	folder := filepath.Join(f.path, partsFolder)
	for waited := time.Duration(0); ; waited += lockRetry {
		if err := os.MkdirAll(folder, 0o755); err != nil {
			return rundir.Explain(folder, err)
		}
		if f.shard == nil || waited >= shardPatience {
			f.lock, err = rundir.Lock(filepath.Join(folder, lockFile), f.path)
			return err
		}
		switch f.lock, err = disk.TryLock(filepath.Join(folder, lockFile), 0o644); {
		case err == nil:
			return nil
		case !errors.Is(err, disk.ErrLocked) && !errors.Is(err, os.ErrNotExist): // the last shard removes the folder
			waited = shardPatience // rundir.Lock names the remedy
		case waited == 10*time.Second:
			obs.Note("waiting for another dploda that works in " + f.path)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(lockRetry):
		}
	}
}

func unlock(lock **disk.Lock) {
	if *lock != nil {
		(*lock).Close()
		*lock = nil
	}
}

func (f *sampling) close() {
	unlock(&f.shardLock)
	unlock(&f.lock)
}

// shardsRunning reports whether a shard draws into the folder, whose lock the caller holds.
func (f *sampling) shardsRunning() (bool, error) {
	entries, err := os.ReadDir(filepath.Join(f.path, partsFolder))
	for _, e := range entries {
		if !e.IsDir() || !ownPart(e.Name()) {
			continue
		}
		lock, err := disk.TryLock(filepath.Join(f.path, partsFolder, e.Name(), lockFile), 0o644)
		if errors.Is(err, disk.ErrLocked) {
			return true, nil
		} else if err != nil {
			return false, err
		}
		lock.Close()
	}
	return false, err
}
