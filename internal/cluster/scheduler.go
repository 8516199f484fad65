package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/system/safeguard"
)

const (
	// tryAgain is how long a coordinator waits after a failure that may pass.
	tryAgain = 5 * time.Second
	// sweepEvery is how often an idle coordinator looks for files that no job needs.
	sweepEvery = 10 * time.Minute
	// failuresAfterWithdrawal is how many attempts may fail because the owner erases a person's files while they are read.
	failuresAfterWithdrawal = 3
)

// scheduler runs the jobs one after another, and decides what the end of each attempt means. Every
// coordinator runs the current job, so that any can take the lead at once.
type scheduler struct {
	*member
	dir        stateFolder
	launch     func(context.Context, jobs.Job) (summary string, _ error)
	sweepBases func(context.Context) error
	data       *dataWatch
	bus        *messageBus
	fleets     *fleets
	progress   *progressBoard
	attempt    *attempt
	obstacle   *obstacle
	rivals     *rivals

	// forgiven is how many attempts at the running job may still fail without ending it.
	forgiven int
}

// run works through the queue until ctx ends.
func (s *scheduler) run(ctx context.Context) error {
	swept := time.Now() // not at once: a coordinator that has just started may not know the newest jobs
	for ctx.Err() == nil {
		changed := s.store.Watch()
		view := s.store.Jobs()
		if j, ok := view.Job(view.Running); ok {
			s.sweepJobs() // the job may need the room
			s.runJob(ctx, j)
			s.sweepJobs()
			continue
		}
		s.obstacle.clear()
		if time.Since(swept) >= sweepEvery && s.knowsLeader() {
			s.sweepJobs()
			if err := s.sweepBases(ctx); err != nil && ctx.Err() == nil {
				s.log.Warn("bases that no job needs are still here", "cause", err)
			}
			swept = time.Now()
		}
		wait := sweepEvery
		if s.leads() && len(view.Queue) > 0 {
			err := s.beginNext(view)
			if err == nil || errors.Is(err, coordinator.ErrDeposed) {
				continue
			}
			s.obstacle.set("the next job cannot begin: " + sentence(err))
			wait = tryAgain
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(wait):
		}
	}
	return nil
}

// beginNext begins the first job of the queue. A run has its job's id in the ledger.
func (s *scheduler) beginNext(view jobs.View) error {
	if s.rivals.check() != nil { // the status says more
		return errors.New("there are two ledgers")
	}
	j, _ := view.Job(view.Queue[0])
	if !j.Begun { // a coordinator of the previous release may be unable to go on with what this one begins
		if err := s.store.RequireLogVersion(); err != nil {
			return err
		}
	}
	e := jobs.Begin{Job: j.Job}
	if j.Kind == jobs.Run {
		e.Run = j.Job
	}
	_, err := s.store.ProposeJob(e)
	return err
}

// runJob makes one attempt at a job, which lasts until it fails here or some coordinator finishes it. An
// attempt at a run on private images also ends when somebody withdraws, and the next one leaves that person out.
func (s *scheduler) runJob(parent context.Context, j jobs.Job) {
	ctx, cancel := context.WithCancel(parent)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer func() {
		if ctx.Err() != nil || s.store.Jobs().Over(j.Job) { // the watcher has seen an end, even if a start has followed
			s.attempt.forget()
		}
		cancel()
	}()
	withdrawals := s.store.Withdrawals()
	outdated := func() bool { return j.Kind == jobs.Run && !j.Public && s.store.Withdrawals() != withdrawals }
	watching.Go(func() {
		defer cancel()
		s.waitForJob(ctx, j.Job, func(now jobs.Job) bool { return now.State == jobs.Stopping && s.leads() || outdated() })
	})

	s.log.Info("job", "id", j.Job.Short(), "name", j.Name)
	server := s.bus.server()
	if s.attempt.get().Job != j.Job {
		s.obstacle.clear() // that of the last job
		s.progress.recall(j)
		s.forgiven = 0
	}
	s.attempt.begin(j.Job)
	var summary string
	err := safeguard.Contain(func() (err error) {
		summary, err = s.launch(ctx, j)
		return err
	})
	s.progress.setOwn(nil)
	switch {
	case parent.Err() != nil || s.store.Jobs().Over(j.Job):
	case err == nil:
		s.endJob(parent, j.Job, jobs.Complete, summary)
	case outdated():
		s.fleets.renew() // its workers hold the images as they were
		s.forgiven = failuresAfterWithdrawal
	case ctx.Err() != nil:
		s.endJob(parent, j.Job, jobs.Stopped, "it goes on from its last checkpoint with 'dploda start'")
	case s.forgiven > 0:
		s.log.Warn("the job is tried again", "id", j.Job.Short(), "cause", err)
		s.forgiven--
		s.fleets.renew()
		s.pause(parent, j.Job)
	default:
		s.handleFailure(parent, j, err, server)
	}
}

// handleFailure fails a job only if the error is the job's own: not one of this machine's disk or bus,
// nor a lack of images that another coordinator may have. Otherwise it waits for the next attempt.
func (s *scheduler) handleFailure(ctx context.Context, j jobs.Job, err error, server bus.Managed) {
	s.log.Error("the job cannot go on here", "id", j.Job.Short(), "cause", err)
	if errors.Is(err, statedir.ErrSecondBudget) {
		s.attempt.ready() // so that the job fails, instead of moving to a coordinator that cannot see that ledger
	}
	leads := s.leads()
	if !isDiskError(err) && !endsSoon(server) {
		lacksInputs := s.attempt.fail(err, unreadable(s.data.folderOf(j)) != nil)
		if leads && !lacksInputs {
			s.endJob(ctx, j.Job, jobs.Failed, sentence(fmt.Errorf("coordinator %s: %w", s.id.Name, err)))
			return
		}
	}
	s.obstacle.set(fmt.Sprintf("coordinator %s cannot carry job %s out: %s", s.id.Name, j.Job.Short(), sentence(err)))
	s.fleets.renew()
	if isDiskError(err) {
		s.waitForRoom(ctx, j.Job)
	} else {
		s.pause(ctx, j.Job)
	}
}

// isDiskError reports whether err comes from a disk that is full or read-only.
func isDiskError(err error) bool {
	causes := []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EFBIG, syscall.EROFS}
	return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}

// waitForRoom returns once the disk has room or the job is over. Meanwhile this coordinator does not
// lead, since a leader that cannot store a noised sum loses a charge at each attempt.
func (s *scheduler) waitForRoom(ctx context.Context, id jobs.ID) {
	for {
		s.handOver()
		s.pause(ctx, id)
		if ctx.Err() != nil || s.store.Jobs().Over(id) {
			return
		}
		err := diskReady(string(s.dir), leastRoom+sizeOf(s.dir.path("runs", id.String())))
		if err == nil {
			s.obstacle.clear()
			return
		}
		s.obstacle.set(fmt.Sprintf("coordinator %s waits for room on its disk: %s", s.id.Name, sentence(err)))
	}
}

// pause waits for tryAgain, or until the job is over.
func (s *scheduler) pause(ctx context.Context, id jobs.ID) {
	ctx, cancel := context.WithTimeout(ctx, tryAgain)
	defer cancel()
	s.waitForJob(ctx, id, func(jobs.Job) bool { return false })
}

// waitForJob returns when the job is over, done reports true of it, or ctx ends.
func (s *scheduler) waitForJob(ctx context.Context, id jobs.ID, done func(jobs.Job) bool) {
	for {
		changed := s.store.Watch()
		view := s.store.Jobs()
		if j, _ := view.Job(id); view.Over(id) || done(j) {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
	}
}

// sweepJobs removes the checkpoints and partial results of jobs that are over.
func (s *scheduler) sweepJobs() {
	err := errors.Join(s.store.SweepPublic(), s.store.SweepRuns())
	for _, j := range s.store.Jobs().Jobs {
		if j.State != jobs.Completed {
			continue
		}
		err = errors.Join(err, os.RemoveAll(filepath.Join(s.dir.job(j.Job), rundir.PartsFolder)))
		if j.Kind.PostProcesses() { // its archive has the same
			err = errors.Join(err, os.RemoveAll(filepath.Join(s.dir.run(j.Job), "share")))
		}
	}
	if err != nil {
		s.log.Warn("checkpoints that no job needs are still here", "cause", err)
	}
}
