package runner

import (
	"context"
	"os"
	"path"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/cluster/jobs"
	"github.com/dploda/dploda/internal/parts"
	"github.com/dploda/dploda/internal/storage/rundir"
)

// once carries a stage out that is not done yet, on one replica. Until the stage is done, r.partial
// keeps its partial results.
func (r *run) once(ctx context.Context, stage string, do func(context.Context) error) (err error) {
	if r.opts.Replica != nil {
		return r.onceOnCluster(ctx, stage, do)
	}
	folder := r.folder.Private(rundir.PartsFolder + "-" + stage)
	if !r.folder.Done(stage) {
		if r.partial, err = parts.Open(folder); err != nil {
			return err
		}
		if err := do(ctx); err != nil {
			return err
		}
	}
	return os.RemoveAll(folder)
}

// onceOnCluster also publishes a stage that this replica finished just before it was killed.
func (r *run) onceOnCluster(ctx context.Context, stage string, do func(context.Context) error) error {
	if timed, ok := r.obs.(*stageLog); ok {
		timed.end() // a follower begins no stage while it waits
	}
	site := r.opts.Replica.Store()
	replicas, where := site.Replicas(), path.Join("jobs", jobs.ID(r.opts.Replica.RunID()).String(), rundir.PartsFolder, stage)
	local, err := replicas.Store(where)
	if err != nil {
		return err
	}
	store := &parts.Store{Local: local, Stage: stage}
	defer replicas.Handle(where, func(_ context.Context, ref checkpoint.Ref, _ []checkpoint.Section) ([]byte, error) {
		return nil, store.Supersede(ref)
	})()
	err = r.opts.Replica.Once(ctx, r.folder, stage, func(ctx context.Context) error {
		term, leads := site.Leads()
		if !leads {
			return coordinator.ErrDeposed
		}
		store.Publish = func(ctx context.Context, label string, sections []checkpoint.Section) (checkpoint.Ref, error) {
			return replicas.Publish(ctx, term, where, label, sections, nil)
		}
		store.Find = func(ctx context.Context, label string) (checkpoint.Ref, bool, error) {
			return replicas.Find(ctx, term, where, label)
		}
		r.partial = store
		return do(ctx)
	})
	if err == nil {
		_ = local.Keep(func(checkpoint.Ref) bool { return false }) // what stays is swept after the job
	}
	return err
}
