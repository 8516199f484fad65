package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unicode"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/cluster/jobs"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/pretraining"
	"github.com/dploda/dploda/internal/process/safeguard"
	"github.com/dploda/dploda/internal/report/page"
	"github.com/dploda/dploda/internal/runner"
	"github.com/dploda/dploda/internal/statedir"
	"github.com/dploda/dploda/internal/storage/rundir"
	"github.com/dploda/dploda/pipeline/results"
)

// tryAgain is how long a replica that cannot carry a job out waits before it
// tries again.
const tryAgain = 5 * time.Second

// sweepEvery is how often an idle replica looks for files that no job needs.
const sweepEvery = 10 * time.Minute

// work carries the running job out, one after another, as long as ctx lasts.
func (n *node) work(ctx context.Context) error {
	swept := time.Now() // one that was just started may not know the newest jobs
	for ctx.Err() == nil {
		changed := n.store.Watch()
		view := n.store.Jobs()
		if j, ok := view.Job(view.Running); ok {
			n.sweepJobs() // it may need the room
			n.carryOut(ctx, j)
			n.sweepJobs()
			continue
		}
		n.mended()
		if time.Since(swept) >= sweepEvery && n.follows() {
			n.sweepJobs() // what came late
			if err := n.sweepBases(ctx); err != nil && ctx.Err() == nil {
				n.log.Warn("bases that no job needs are still here", "cause", err)
			}
			swept = time.Now()
		}
		wait := sweepEvery
		if _, leads := n.store.Leads(); leads && len(view.Queue) > 0 {
			err := n.begin(view)
			if err == nil || errors.Is(err, coordinator.ErrDeposed) {
				continue
			}
			n.note("the next job cannot begin: " + sentence(err))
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

// follows reports whether this replica hears of jobs: it leads, or knows who does.
func (n *node) follows() bool {
	leader, _ := n.store.Node().Leader()
	return leader != ""
}

// sweepJobs removes the checkpoints of jobs that are over.
func (n *node) sweepJobs() {
	if err := errors.Join(n.store.SweepPublic(), n.store.SweepRuns(), n.sweepParts()); err != nil {
		n.log.Warn("checkpoints that no job needs are still here", "cause", err)
	}
}

// sweepParts removes the partial results of complete jobs.
func (n *node) sweepParts() (err error) {
	for _, j := range n.store.Jobs().Jobs {
		if j.State == jobs.Completed {
			err = errors.Join(err, os.RemoveAll(filepath.Join(n.folder(j.Job), rundir.PartsFolder)))
		}
		if j.State == jobs.Completed && j.Kind.PostProcesses() { // its archive has the same
			err = errors.Join(err, os.RemoveAll(filepath.Join(n.runFolder(j.Job), "share")))
		}
	}
	return err
}

// begin begins the first job of the queue; its run in the ledger has its id.
func (n *node) begin(view jobs.View) error {
	j, _ := view.Job(view.Queue[0])
	if !j.Begun { // a coordinator of the previous release may be unable to go on with what this one begins
		if err := n.store.RequireLogVersion(); err != nil {
			return err
		}
	}
	e := jobs.Begin{Job: j.Job}
	if j.Kind == jobs.Run {
		e.Run = j.Job
	}
	_, err := n.store.ProposeJob(e)
	return err
}

// carryOut carries a job out until it is finished, by this replica or another.
func (n *node) carryOut(parent context.Context, j jobs.Job) {
	ctx, cancel := context.WithCancel(parent)
	defer cancel()
	ended := make(chan struct{})
	defer func() { <-ended }()
	go func() {
		defer close(ended)
		n.cancelWhenOver(ctx, cancel, j.Job)
	}()
	n.log.Info("job", "id", j.Job.Short(), "name", j.Name)
	server := n.server()
	if n.attempt.get().Job != j.Job {
		n.mended() // what held up the last job
		n.recall(j)
	}
	n.attempt.begin(j.Job)
	var text string
	err := safeguard.Contain(func() (err error) { // a panic would wait above for a job that never ends
		text, err = n.do(ctx, j)
		return err
	})
	n.show(nil)
	switch {
	case parent.Err() != nil || n.store.Jobs().Over(j.Job):
	case err == nil:
		n.finish(parent, j.Job, jobs.Complete, text)
	case ctx.Err() != nil: // it was to be stopped, or others have ended it
		n.finish(parent, j.Job, jobs.Stopped, "it goes on from its last checkpoint with 'dploda start'")
	default:
		n.log.Error("the job cannot go on here", "id", j.Job.Short(), "cause", err)
		if errors.Is(err, statedir.ErrSecondBudget) {
			n.attempt.ready() // so that the job fails, instead of moving to a coordinator that cannot see that ledger
		}
		_, leads := n.store.Leads()
		passes := ofThisMachine(err) || endsNow(server)
		if lacks := !passes && n.attempt.failed(sentence(err), unreadable(n.imagesOf(j)) != nil); leads && !passes && !lacks {
			n.finish(parent, j.Job, jobs.Failed, sentence(fmt.Errorf("coordinator %s: %w", n.id.Name, err)))
			break
		}
		n.note(fmt.Sprintf("coordinator %s cannot carry job %s out: %s", n.id.Name, j.Job.Short(), sentence(err)))
		n.tryLater(parent, j.Job, ofThisMachine(err))
	}
	cancel()
}

// maxSentence is what the cluster's state takes of a job's outcome.
const maxSentence = 900

// sentence is an error for the cluster's state: one line of plain text, for
// nothing else can end a job. (What only the owner of private images may read is
// not in errors; see inputs.ForOwner.)
func sentence(err error) string {
	text := strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(err.Error(), "?"))
	text = strings.Join(strings.Fields(text), " ")
	if len(text) > maxSentence {
		text = strings.ToValidUTF8(text[:maxSentence], "") + "…"
	}
	if text == "" {
		text = "it failed without a word"
	}
	return text
}

// cancelWhenOver ends a job's work here when the job is finished, or, where this
// replica leads, when it is to be stopped.
func (n *node) cancelWhenOver(ctx context.Context, cancel func(), id jobs.ID) {
	for {
		changed := n.store.Watch()
		view := n.store.Jobs()
		j, _ := view.Job(id)
		_, leads := n.store.Leads()
		if view.Over(id) || leads && j.State == jobs.Stopping {
			cancel()
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
	}
}

// finish proposes the job's end while this replica leads, and waits until it has
// come. That the job failed here counts for nothing once another replica may carry
// it out. One that was stopping and is not has ended meanwhile and was started again.
func (n *node) finish(ctx context.Context, id jobs.ID, outcome jobs.Outcome, text string) {
	for {
		changed := n.store.Watch()
		view := n.store.Jobs()
		j, _ := view.Job(id)
		if view.Over(id) || outcome == jobs.Stopped && j.State != jobs.Stopping {
			return
		}
		_, leads := n.store.Leads()
		if !leads && outcome == jobs.Failed {
			return
		}
		if leads {
			_, err := n.store.ProposeJob(jobs.Finish{Job: id, Outcome: outcome, Text: text})
			if err == nil {
				return
			}
			if !errors.Is(err, coordinator.ErrDeposed) {
				n.log.Error("the job's end could not be recorded", "cause", err)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-time.After(askAgain):
		}
	}
}

// folder is where a job's files are.
func (n *node) folder(id jobs.ID) string { return filepath.Join(n.o.State, "jobs", id.String()) }

const runFolderName = "run"

// runFolder is the run folder of a job.
func (n *node) runFolder(id jobs.ID) string { return filepath.Join(n.folder(id), runFolderName) }

// do carries a job out and returns the sentence of its end.
func (n *node) do(ctx context.Context, j jobs.Job) (string, error) {
	if err := os.MkdirAll(n.folder(j.Job), 0o700); err != nil {
		return "", err
	}
	if j.Kind == jobs.Pretrain {
		return n.pretrain(ctx, j)
	}
	if j.Kind.PostProcesses() {
		return n.sample(ctx, j)
	}
	spec, err := config.ParseRun("job "+j.Name, []byte(j.Config), func(string) (string, bool) { return "", false })
	if err != nil {
		return "", err
	}
	// A leader of the previous release may have queued it without asking.
	if _, admitted := n.store.View().Run(ledger.RunID(j.Job)); spec.Sites != nil && !admitted {
		if err := api.CheckAllowed(n.store.Jobs(), spec.Sites); err != nil {
			return "", err
		}
	}
	n.minimum.Store(int64(max(1, spec.Workers.Min)))
	defer n.minimum.Store(0)
	seed := j.TestSeed
	if seed == nil {
		seed = n.o.TestSeed
	}
	base, err := n.base(ctx, spec.Base)
	if err != nil {
		return "", err
	}
	if spec.EncoderFolder, err = n.base(ctx, spec.Encoder()); err != nil {
		return "", err
	}
	images, err := n.o.Data.Locate(spec.Data, spec.Privacy.Domain, j.Data)
	if err != nil {
		return "", err
	}
	obs := n.watch(j, page.TrackRun(spec, n.runFolder(j.Job), seed != nil))
	defer n.watch(j, nil)
	report, err := runner.Run(ctx, spec, runner.RunOptions{
		Drawn: obs.page.Drawn,
		Out:   n.runFolder(j.Job), State: n.o.State, Data: images, TestSeed: seed, Base: base, Replica: &jobReplica{n: n, j: j, ctx: ctx, entered: obs.enter, home: homeOf(spec.Workers)},
	}, obs)
	if errors.Is(err, runner.ErrComplete) {
		err = nil
	}
	if err != nil {
		return "", err
	}
	return sentence(errors.New(report.Sentence() + scoreOf(report))), nil
}

// scoreOf is a report's score as a further clause; empty without one.
func scoreOf(report *results.Report) string {
	switch {
	case report.Score != nil:
		return "; " + report.Score.Sentence()
	case report.ClassifierAccuracy != nil:
		return fmt.Sprintf("; accuracy %.1f %%", 100**report.ClassifierAccuracy)
	}
	return ""
}

// pretrain carries a pre-training out. The coordinator's own --data is the folder of
// private images, and its test seed is for noise: neither is for this.
func (n *node) pretrain(ctx context.Context, j jobs.Job) (string, error) {
	spec, err := config.ParsePretrain("job "+j.Name, []byte(j.Config), func(string) (string, bool) { return "", false })
	if err != nil {
		return "", err
	}
	n.minimum.Store(1)
	defer n.minimum.Store(0)
	start := spec.Start
	if start != "" {
		if start, err = n.base(ctx, start); err != nil {
			return "", err
		}
	}
	images, err := n.o.Data.Locate(spec.Data, "", j.Data)
	if err != nil {
		return "", err
	}
	obs := n.watch(j, page.TrackPretraining(spec, n.runFolder(j.Job)))
	defer n.watch(j, nil)
	err = pretraining.Run(ctx, spec, pretraining.Options{
		Out: n.runFolder(j.Job), Data: images, Start: start, Replica: &jobReplica{n: n, j: j, ctx: ctx},
	}, obs)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("the base %s is made: share/ is its folder", spec.Name), nil
}

// prepared says that the job has its images and its base here.
func (n *node) prepared() {
	n.attempt.ready()
	n.mended()
}

// mended takes the note back: this replica does again what it could not.
func (n *node) mended() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.obstacle = ""
}

// note keeps what holds the job up here, for those that ask for the status. The log has the earlier ones.
func (n *node) note(text string) {
	n.log.Warn("status", "note", text)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.obstacle = text
}
