package cluster

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/format/bases"
	"github.com/dploda/dploda/internal/system/disk"
)

// DefaultBaseLimit is how many bytes of bases a worker keeps besides the one that
// its job needs.
const DefaultBaseLimit = 16 << 30

// workerBases is a worker's side of bases: a cache of its own, filled by the
// coordinators.
type workerBases struct {
	bases.Cache
	origin bases.Origin
	ctx    context.Context // of the worker's process
}

func newWorkerBases(ctx context.Context, o WorkerOptions, client *api.Client) *workerBases {
	return &workerBases{
		Cache: bases.Cache{
			Dir: o.Cache, Limit: DefaultBaseLimit, Room: disk.Room,
			Note: func(text string) { o.Log.Info("base", "text", text) },
		},
		origin: client, ctx: ctx,
	}
}

// find returns the folder of the base that a job names, and fetches it if need be.
func (w *workerBases) find(name string) (string, error) {
	hash, named, err := bases.ParseName(name)
	if !named {
		return name, nil
	}
	if err != nil {
		return "", err
	}
	if w.Dir == "" {
		cache, err := os.UserCacheDir()
		if err != nil {
			return "", errors.New("there is no folder to keep bases in: give one with --cache")
		}
		w.Dir = filepath.Join(cache, "dploda", "bases")
	}
	return w.Folder(w.ctx, hash, w.origin)
}
