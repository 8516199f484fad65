package sampling

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
)

// Shard is one of Count processes that draw into the same folder. The last to end writes the formats.
type Shard struct {
	Index int `json:"index"` // from 0; Count stands for 0, so that job arrays may count from 1
	Count int `json:"count"`
}

func (s *Shard) check(finish bool) error {
	switch {
	case s == nil:
	case s.Count < 1 || s.Index < 0 || s.Index > s.Count:
		return badOption("--shard %d/%d does not exist: give I/N, with I from 0 to N-1 or from 1 to N", s.Index, s.Count)
	case finish:
		return badOption("--finish ends the sampling of all shards: leave --shard out")
	}
	return nil
}

func (f *sampling) shardFolder() string {
	return filepath.Join(f.path, partsFolder, fmt.Sprintf("shard-%d-of-%d", f.shard.Index%f.shard.Count, f.shard.Count))
}

// beginShard exchanges the folder's lock for the shard's. Parts are written in the shard's own folder
// and then moved, since every process that opens a store removes its temporary files.
func (f *sampling) beginShard() (err error) {
	folder := f.shardFolder()
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return rundir.Explain(folder, err)
	}
	if f.shardLock, err = rundir.Lock(filepath.Join(folder, lockFile), folder); err != nil {
		return err
	}
	unlock(&f.lock)
	staging, err := checkpoint.OpenStore(folder)
	f.store.Publish = func(_ context.Context, label string, sections []checkpoint.Section) (checkpoint.Ref, error) {
		ref, err := staging.Put(label, sections)
		if err != nil {
			return ref, err
		}
		return ref, disk.Rename(staging.Path(ref), f.store.Local.Path(ref))
	}
	return err
}

// endShard takes the folder's lock again, and reports whether this is the last shard and all images are there.
func (f *sampling) endShard(ctx context.Context, obs watch.Observer) (last bool, _ error) {
	if err := f.lockFolder(ctx, obs); err != nil {
		return false, err
	}
	unlock(&f.shardLock)
	if err := disk.SyncFolder(filepath.Join(f.path, partsFolder)); err != nil {
		return false, err
	}
	if running, err := f.shardsRunning(); running || err != nil {
		return false, err
	}
	f.parts.OnPart = nil
	err := f.parts.Scan(ctx, obs)
	return f.parts.Stored() == f.parts.Len(), err
}
