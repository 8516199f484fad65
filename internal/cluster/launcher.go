package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync/atomic"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/run/pretraining"
	"github.com/dploda/dploda/internal/run/report/page"
	"github.com/dploda/dploda/internal/run/runner"
	"github.com/dploda/dploda/pipeline/results"
)

// launcher computes a job on this coordinator: it gathers the job's inputs, and calls the program's
// code for that kind of job.
type launcher struct {
	*member
	dir      stateFolder
	data     inputs.Folders
	testSeed *uint64 // for every run
	bases    *baseStore
	archives *archives
	fleets   *fleets
	progress *progressBoard
	jobLog   func(jobs.ID) *slog.Logger
	attempt  *attempt
	obstacle *obstacle

	minWorkers atomic.Int64 // that the running job needs; 0 without one
}

// launch computes a job, and returns a sentence on its result.
func (l *launcher) launch(ctx context.Context, j jobs.Job) (string, error) {
	if err := os.MkdirAll(l.dir.job(j.Job), 0o700); err != nil {
		return "", err
	}
	l.minWorkers.Store(1)
	defer l.minWorkers.Store(0)
	defer l.progress.setTracker(nil)
	switch {
	case j.Kind == jobs.Pretrain:
		return l.pretrain(ctx, j)
	case j.Kind.PostProcesses():
		return l.sample(ctx, j)
	}
	return l.run(ctx, j)
}

// runSpec parses a run's config, which is resolved: the environment has no say.
func runSpec(j jobs.Job) (*config.RunSpec, error) {
	return config.ParseRun("job "+j.Name, []byte(j.Config), nil)
}

// pretrainSpec parses a pre-training's resolved config.
func pretrainSpec(j jobs.Job) (*config.PretrainSpec, error) {
	return config.ParsePretrain("job "+j.Name, []byte(j.Config), nil)
}

func (l *launcher) run(ctx context.Context, j jobs.Job) (string, error) {
	spec, err := runSpec(j)
	if err != nil {
		return "", err
	}
	// A stored queue may hold a joint run that nobody has allowed.
	if _, admitted := l.store.View().Run(ledger.RunID(j.Job)); spec.Sites != nil && !admitted {
		if err := api.CheckAllowed(l.store.Jobs(), spec.Sites); err != nil {
			return "", err
		}
	}
	l.minWorkers.Store(int64(max(1, spec.Workers.Min)))
	base, err := l.bases.folder(ctx, spec.Base)
	if err != nil {
		return "", err
	}
	if spec.EncoderFolder, err = l.bases.folder(ctx, spec.Encoder()); err != nil {
		return "", err
	}
	images, err := l.data.Locate(spec.Data, spec.Privacy.Domain, j.Data)
	if err != nil {
		return "", err
	}
	seed := cmp.Or(j.TestSeed, l.testSeed)
	obs := l.observe(j, page.TrackRun(spec, l.dir.run(j.Job), seed != nil))
	report, err := runner.Run(ctx, spec, runner.RunOptions{
		Out: l.dir.run(j.Job), State: string(l.dir), Data: images, TestSeed: seed, Base: base, Drawn: obs.page.Drawn,
		Replica: l.replica(ctx, j, homeOf(spec.Workers), obs),
	}, obs)
	if err != nil && !errors.Is(err, runner.ErrComplete) {
		return "", err
	}
	return oneLine(report.Sentence() + scoreOf(report)), nil
}

// scoreOf returns a report's score as a further clause, or "" if it has none.
func scoreOf(report *results.Report) string {
	switch {
	case report.Score != nil:
		return "; " + report.Score.Sentence()
	case report.ClassifierAccuracy != nil:
		return fmt.Sprintf("; accuracy %.1f %%", 100**report.ClassifierAccuracy)
	}
	return ""
}

// pretrain uses neither the folders of data domains nor the test seed, which are for private runs.
func (l *launcher) pretrain(ctx context.Context, j jobs.Job) (string, error) {
	spec, err := pretrainSpec(j)
	if err != nil {
		return "", err
	}
	start, err := l.bases.folder(ctx, spec.Start)
	if err != nil {
		return "", err
	}
	images, err := l.data.Locate(spec.Data, "", j.Data)
	if err != nil {
		return "", err
	}
	obs := l.observe(j, page.TrackPretraining(spec, l.dir.run(j.Job)))
	err = pretraining.Run(ctx, spec, pretraining.Options{
		Out: l.dir.run(j.Job), Data: images, Start: start, Replica: l.replica(ctx, j, home{}, nil),
	}, obs)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("the base %s is made: share/ is its folder", spec.Name), nil
}

// observe returns the observer of a job, and has the pages show its tracker.
func (l *launcher) observe(j jobs.Job, tracker *page.Tracker) *observer {
	l.progress.setTracker(tracker)
	return &observer{
		member: l.member, j: j, page: tracker, board: l.progress, obstacle: l.obstacle, jobLog: l.jobLog(j.Job),
	}
}

// replica returns what a job's code shares with the other coordinators. obs may be nil.
func (l *launcher) replica(ctx context.Context, j jobs.Job, home home, obs *observer) *jobReplica {
	r := &jobReplica{
		store: l.store, log: l.log, fleets: l.fleets, archives: l.archives, attempt: l.attempt, obstacle: l.obstacle,
		j: j, ctx: ctx, home: home,
	}
	if obs != nil {
		r.entered = obs.enter
	}
	return r
}
