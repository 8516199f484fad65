package cluster

import (
	"context"
	"log/slog"
	"path"
	"time"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/run/crew"
	"github.com/dploda/dploda/internal/system/clock"
)

// jobReplica is this coordinator as one of those that carry a job out. It implements crew.Replica.
type jobReplica struct {
	store    *coordinator.Store
	log      *slog.Logger
	fleets   *fleets
	archives *archives
	attempt  *attempt
	obstacle *obstacle

	j        jobs.Job
	ctx      context.Context
	entered  func(stage string) // is told of each call of Once; may be nil
	home     home               // but for its kinds
	briefing briefing           // but for its job
}

func (r *jobReplica) Store() *coordinator.Store { return r.store }
func (r *jobReplica) RunID() [16]byte           { return r.j.Job }

func (r *jobReplica) Agree(name string, make func() ([]byte, error)) ([]byte, error) {
	return r.store.Agree(r.ctx, path.Join("jobs", r.j.Job.String(), path.Base(name)), func() ([]byte, error) {
		content, err := make()
		if err != nil {
			r.attempt.ready() // the images and the base are there: what fails now would fail elsewhere, too
		}
		return content, err
	})
}

// Kind implements crew.Replica.
func (r *jobReplica) Kind() (string, error) {
	for {
		workers := trusted(r.fleets.everyone())
		if kind, settled := commonKind(workers, time.Now()); settled {
			return kind, nil
		}
		term, _ := r.store.Leads()
		if _, err := r.fleets.lobby(term); err != nil {
			return "", err
		}
		if err := clock.Sleep(r.ctx, firstRetry); err != nil {
			return "", err
		}
	}
}

// Fleet implements crew.Replica.
func (r *jobReplica) Fleet(kinds []string, job []byte) func(term uint64) (fleet.Fleet, error) {
	r.prepared()
	briefing := r.briefing
	briefing.job = job
	return func(term uint64) (fleet.Fleet, error) {
		if term == 0 {
			term, _ = r.store.Leads()
		}
		home := r.home
		now := kinds
		home.kinds = kinds
		if last := r.store.ComputedOn(r.j.Job); !home.declared && !home.mixes && !home.fixed && len(last) == 1 {
			now = last // where the last leader has brought it
		}
		return r.fleets.of(term, jobKey(r.j.Job), home, now, briefing)
	}
}

// Once implements crew.Replica.
func (r *jobReplica) Once(
	ctx context.Context, folder *rundir.Folder, stage string, do func(context.Context) error,
) error {
	r.prepared()
	if r.entered != nil {
		r.entered(stage)
	}
	for again := firstRetry; ; again = min(2*again, tryAgain) {
		changed := r.store.Watch()
		j, _ := r.store.Jobs().Job(r.j.Job)
		if f, ok := j.File(blobName(stage)); ok {
			return r.adopt(ctx, folder, stage, f)
		}
		if term, leads := r.store.Leads(); leads {
			err := r.lead(ctx, folder, stage, term, do)
			if err == nil {
				continue
			}
			if !coordinator.MayHaveMoved(err) {
				return err
			}
			r.log.Warn("this coordinator does not lead any more, or has no majority", "stage", stage, "cause", err)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
		case <-time.After(again): // it may still lead
		}
	}
}

// lead carries the stage out here, while this replica leads, and publishes what
// it wrote.
func (r *jobReplica) lead(
	ctx context.Context, folder *rundir.Folder, stage string, term uint64, do func(context.Context) error,
) error {
	if err := r.store.Barrier(); err != nil {
		return err
	}
	j, _ := r.store.Jobs().Job(r.j.Job)
	if _, done := j.File(blobName(stage)); done {
		return nil // the barrier told of it, and others may have adopted it
	}
	if !folder.Done(stage) {
		work, stop := r.store.WhileLeading(ctx, term)
		err := do(work)
		deposed := work.Err() != nil && ctx.Err() == nil
		stop()
		if deposed {
			return coordinator.ErrDeposed
		}
		if err != nil {
			return err
		}
	}
	return r.archives.publish(ctx, r.j.Job, folder, stage, term)
}

// adopt writes what the stage has written on the replica that led.
func (r *jobReplica) adopt(ctx context.Context, folder *rundir.Folder, stage string, f jobs.File) error {
	if folder.Done(stage) || r.j.Kind.PostProcesses() { // which has no later stage
		return nil
	}
	archive, err := r.archives.read(ctx, r.j.Job, stage, f)
	if err != nil {
		return err
	}
	return folder.Adopt(stage, archive, f.Size)
}

var _ crew.Verifier = (*jobReplica)(nil)

// RequireProof implements crew.Verifier.
func (r *jobReplica) RequireProof(challenge []byte, admit crew.Admit) {
	r.briefing.admission = &natsfleet.Admission{Challenge: challenge, Admit: admit}
}

var _ crew.Sharer = (*jobReplica)(nil)

// ShareSampling implements crew.Sharer.
func (r *jobReplica) ShareSampling(job []byte) { r.briefing.samplingJob = job }

// prepared records that the job has its images and its base here.
func (r *jobReplica) prepared() {
	r.attempt.ready()
	r.obstacle.clear()
}
