// Package runner carries a run out, from its config to what may be shared.
//
// A run is five stages, each a function of the results of those before it:
//
//	prepareStage   config and images     → prepared    every check that costs no ε
//	fitStage       privateSteps          → model       the private phases
//	sampleStage    model                 → samples     the synthetic images
//	evaluateStage  samples               → evaluation  a classifier, scored on held-out units
//	reportStage    samples, evaluation   → report      the statement and the rest of share/
//
// A stage stores its result in the run folder and then marks itself as done, so that the same
// call resumes a run. runStages hands each stage what it uses: the last three get no private image,
// and the only way in which they can spend ε is privateSteps.score. No stage asks whether it runs
// alone or on a cluster; type executor holds that difference.
package runner

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"time"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/owner"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/crew"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/system/buildinfo"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/logs"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/results"
)

// ErrComplete is returned by Run, together with the report, if the run had already finished.
var ErrComplete = errors.New("the run is complete")

// RunOptions are what a run takes besides its config.
type RunOptions struct {
	Out        string  // the run folder
	State      string  // the site's state folder; "" means $XDG_STATE_HOME/dploda, or a throw-away folder for the demo
	Data       string  // overrides the config's data.folder
	ExportData string  // a folder for a copy of the procedurally drawn data sets
	Base       string  // the folder of the config's base; "" means the config's own path
	TestSeed   *uint64 // makes the noise reproducible and so not private; for public data only
	Demo       bool
	// OwnLedger gives a run on images declared public a throw-away ledger, as test mode does.
	OwnLedger bool
	LogJSON   bool // run.log holds JSON, an object a line
	// Replica is set where this process is one coordinator of several.
	Replica crew.Replica
	// Owner, unless nil, receives remarks that only the owner of the private images may read. They must reach no log
	// and no saved output.
	Owner func(text string)
	// Read, unless nil, is told how many image files have been read. It too is for the owner's terminal only: counts
	// and times reveal something about the private images.
	Read func(done, of int)
	// Drawn, unless nil, is shown synthetic images as they come from the workers. Spent, unless nil, is shown the
	// ledger after each private step, and once when a run resumes after its fit. Neither is called by two goroutines at
	// once.
	Drawn func(some dataset.Dataset)
	Spent func(ledger.View)
	// Finish, once it is true, ends the sampling stage with the images that it has. It may be nil.
	Finish func() bool
	// Noiseless removes the noise, as the control of an audit. It needs a TestSeed.
	Noiseless bool

	intercept     interceptor
	encodingEvery time.Duration // tests shorten it
}

// An interceptor wraps a mechanism's learner, so that a test can see or replace what is released.
type interceptor func(plan.Mechanism, coordinator.Learner) coordinator.Learner

// workspace is what all stages share: the plan, the run folder, and where progress and times go.
type workspace struct {
	*runplan.Plan
	folder   *rundir.Folder
	obs      *stageLog
	timings  *rundir.Timings
	testMode bool // the noise is predictable
}

// session is a run that this process has taken up, before prepareStage has opened its images.
type session struct {
	workspace
	opts RunOptions
	exec executor
	log  *slog.Logger

	withdrawn rundata.Withdrawn // read before the images are
}

// Run carries a config out, or resumes it, and returns the report.
func Run(ctx context.Context, spec *config.RunSpec, opts RunOptions, obs watch.Observer) (*results.Report, error) {
	if opts.TestSeed != nil && !spec.Data.Public {
		return nil, errors.New("--test-seed makes the noise predictable, so it needs data.public: true, " +
			"which says that the images are no secret")
	}
	if opts.TestSeed == nil && spec.Data.Repeat {
		return nil, errors.New("ε does not hold for repeated images (data.repeat), so the run may write no privacy statement: add --test-seed 1")
	}
	resolve := runplan.ResolveAt
	if disk.Exists(opts.Out, "stages", rundir.StageReport) { // the run will train no more, so a superseded method is accepted
		resolve = runplan.LoadFinished
	}
	resolved, err := resolve(spec, cmp.Or(opts.Base, spec.Base))
	if err != nil {
		return nil, err
	}
	if opts.Noiseless && opts.TestSeed != nil {
		removeNoise(resolved.Mechanisms)
	}
	exec := newExecutor(spec, opts)
	folder, err := rundir.Open(opts.Out, runHash(spec, opts.TestSeed), exec.storedConfig.Resolved())
	if err != nil {
		return nil, remedyForOtherConfig(err, opts.Out, spec)
	}
	defer folder.Close()
	if err := useOriginals(folder); err != nil {
		return nil, err
	}
	if folder.Done(rundir.StageReport) {
		return completed(ctx, resolved, opts, exec, folder)
	}
	logFile, err := folder.Log()
	if err != nil {
		return nil, err
	}
	defer logFile.Close()
	s, err := newSession(resolved, opts, exec, folder, logFile, obs)
	if err != nil {
		return nil, err
	}
	s.log.Info("begin", "name", spec.Name, "version", buildinfo.Version, "device", choice.Description())
	report, err := runStages(ctx, s)
	s.obs.end()
	switch {
	case err == nil:
		s.log.Info("complete")
	case ctx.Err() != nil:
		s.log.Info("stopped as asked")
	default:
		err = tidyRefusal(s, err)
		s.log.Error("failed", "error", err)
	}
	return report, err
}

func newSession(
	resolved *runplan.Plan, opts RunOptions, exec executor, folder *rundir.Folder, logFile io.Writer, obs watch.Observer,
) (*session, error) {
	format := logs.Text
	if opts.LogJSON {
		format = logs.JSON
	}
	log := format.New(logFile)
	timings, err := rundir.LoadTimings(folder)
	shown := &stageLog{
		Observer: cmp.Or[watch.Observer](obs, watch.Quiet{}),
		log:      log,
		every:    cmp.Or(opts.encodingEvery, encodingEvery),
	}
	return &session{workspace: workspace{resolved, folder, shown, timings, opts.TestSeed != nil}, opts: opts, exec: exec, log: log}, err
}

// runStages carries out the stages that the run folder does not mark as done.
func runStages(outer context.Context, s *session) (_ *results.Report, err error) {
	began := time.Now()
	p, err := prepareStage(outer, s)
	if err != nil {
		return nil, err
	}
	s.timings.Start(began, s.exec.scheduler.term())

	ctx, workers := newWorkerPool(outer, p)
	defer func() { err = inputs.NameOverlap(workers.close(err, outer.Err() != nil), p.allImages()...) }()
	account := s.exec.ledgerOf(p)
	steps := newPrivateSteps(p, account, workers)
	defer steps.close()

	model, err := fitStage(ctx, steps)
	if err != nil {
		return nil, err
	}
	w, public := narrowTo(s.workspace, model), p.public()
	samples, err := sampleStage(ctx, w, workers, model, sampleOptions{s.opts.Drawn, s.exec.imageCopies})
	if err != nil {
		return nil, err
	}
	in := reportInputs{id: p.runID(), identity: p.identity, ledger: account, recorder: s.exec.recorderOf(p), dev: p.dev, samples: samples, public: public}
	in.evaluation, err = evaluateStage(ctx, w, workers, samples, public, steps.score)
	if err != nil {
		return nil, err
	}
	return reportStage(ctx, w, workers, in)
}

// tidyRefusal cleans up after an error that is about the private images. On one machine the details stay in
// the error, which goes to the owner's terminal. A coordinator has no terminal, and its errors enter the
// raft log, so it keeps the details in the run's private folder.
func tidyRefusal(s *session, err error) error {
	var private *owner.Error
	if !errors.As(err, &private) {
		return err
	}
	_ = os.Remove(s.folder.Shown()) // fails, as it should, unless the folder is empty
	if !s.exec.unattended {
		return err
	}
	file, failed := owner.Append(s.folder.Private(), private.Detail)
	if failed != nil {
		return errors.Join(err, failed)
	}
	return fmt.Errorf("%w; cause and remedy are in %s on that machine", err, file)
}

// runHash hashes what a run folder belongs to: the config and the test seed.
func runHash(spec *config.RunSpec, testSeed *uint64) string {
	if testSeed == nil {
		return spec.Hash()
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s test seed %d", spec.Hash(), *testSeed))
	return hex.EncodeToString(sum[:])
}

// removeNoise sets each mechanism's noise to one unit of the integer grid, the least that a mechanism may have.
func removeNoise(mechanisms []plan.Mechanism) {
	for i := range mechanisms {
		mechanisms[i].SigmaInt = 1
	}
}
