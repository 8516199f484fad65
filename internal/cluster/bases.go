package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/cluster/bases"
	"github.com/dploda/dploda/internal/cluster/blobs"
	"github.com/dploda/dploda/internal/cluster/jobs"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/process/clock"
)

// PutBlob implements api.Cluster.
func (n *node) PutBlob(ctx context.Context, b []byte) error {
	return n.ofLeader(n.store.PutPublic(ctx, b))
}

// HoldBlobs implements api.Cluster.
func (n *node) HoldBlobs(ctx context.Context, hashes [][32]byte) ([]int, error) {
	missing, err := n.store.HoldPublic(ctx, hashes)
	return missing, n.ofLeader(err)
}

// Blob implements api.Cluster.
func (n *node) Blob(ctx context.Context, hash [32]byte) ([]byte, error) {
	return n.store.FetchPublic(ctx, hash)
}

// ofLeader sends a client on that asked the wrong replica.
func (n *node) ofLeader(err error) error {
	if errors.Is(err, coordinator.ErrDeposed) {
		if _, leads := n.store.Leads(); !leads {
			return n.notLeader()
		}
	}
	return err
}

// replicas is a bases.Origin: this coordinator's disk, and the others'.
type replicas struct{ site *coordinator.Store }

func (r replicas) Manifest(ctx context.Context, base bases.Hash) ([]byte, error) {
	return r.site.FetchPublic(ctx, base)
}

func (r replicas) Piece(ctx context.Context, _ bases.Hash, _ int, hash bases.Hash) ([]byte, error) {
	return r.site.FetchPublic(ctx, hash)
}

// baseCache is where a coordinator puts the folders of its jobs' bases together.
func (n *node) baseCache() *bases.Cache {
	return &bases.Cache{Dir: filepath.Join(n.o.State, "base-folders"), Note: func(text string) { n.log.Info("base", "text", text) }}
}

// base is the folder of a job's base, or its name where that is no hash.
func (n *node) base(ctx context.Context, name string) (string, error) {
	hash, named, err := bases.ParseName(name)
	if !named {
		return name, nil
	}
	if err != nil {
		return "", err
	}
	for missed := false; ; missed = true {
		folder, err := n.baseCache().Folder(ctx, hash, replicas{n.store})
		if err == nil || !errors.Is(err, blobs.ErrNotFound) {
			if missed {
				n.mended()
			}
			return folder, err
		}
		n.note(fmt.Sprintf("coordinator %s finds the job's base on no replica in reach: %s", n.id.Name, sentence(err)))
		if err := clock.Sleep(ctx, tryAgain); err != nil {
			return "", err
		}
	}
}

// manifest says what a base consists of, if a replica in reach has it.
func (n *node) manifest(ctx context.Context, base bases.Hash) (m bases.Manifest, err error) {
	text, err := n.store.FetchPublic(ctx, base)
	if err != nil {
		return m, err
	}
	return bases.Parse(text)
}

// sweepBases removes the bases that no job needs any more: one that is complete is
// never begun again, but a run may be sampled from. A base whose manifest is nowhere in
// reach may be needed, so then all are kept.
func (n *node) sweepBases(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, tryAgain) // jobs wait
	defer cancel()
	pieces, wanted := map[[32]byte]bool{}, map[bases.Hash]bool{}
	for _, j := range n.store.Jobs().Jobs {
		for _, hash := range basesOf(j) {
			complete := j.State == jobs.Completed
			if complete && (j.Kind != jobs.Run || pieces[hash]) || wanted[hash] {
				continue
			}
			m, err := n.manifest(ctx, hash)
			if complete && errors.Is(err, blobs.ErrNotFound) { // an earlier release has removed it
				continue
			}
			if err != nil {
				return fmt.Errorf("base %s of job %s: %w", hash.Name(), j.Job.Short(), err)
			}
			wanted[hash], pieces[hash] = !complete, true
			for _, h := range m.Pieces() {
				pieces[h] = true
			}
		}
	}
	return errors.Join(
		n.store.KeepPublic(func(hash [32]byte) bool { return pieces[hash] }),
		n.baseCache().Keep(func(base bases.Hash) bool { return wanted[base] }))
}

// basesOf are the models that a job names by their hashes: base, encoder and released files, or the base
// that a pre-training begins from.
func basesOf(j jobs.Job) (hashes []bases.Hash) {
	var names []string
	if j.Kind.PostProcesses() {
		if spec, err := config.ParseSampleJob(j.Config); err == nil {
			names = []string{spec.Share, spec.Base, spec.Encoder}
		}
	} else if j.Kind == jobs.Pretrain {
		if spec, err := config.ParsePretrain("job "+j.Name, []byte(j.Config), nil); err == nil {
			names = []string{spec.Start}
		}
	} else if spec, err := config.ParseRun("job "+j.Name, []byte(j.Config), nil); err == nil {
		names = []string{spec.Base, spec.Encoder()}
	}
	for _, name := range names {
		if hash, named, err := bases.ParseName(name); named && err == nil {
			hashes = append(hashes, hash)
		}
	}
	return hashes
}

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
		Cache:  bases.Cache{Dir: o.Cache, Limit: DefaultBaseLimit, Room: checkpoint.Room, Note: func(text string) { o.Log.Info("base", "text", text) }},
		origin: client, ctx: ctx,
	}
}

// find is the folder of the base that a job, whose coordinator is verified, names.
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
