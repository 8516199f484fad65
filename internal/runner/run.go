// Package runner carries a run out, from its config to what may be shared: the private
// stages, sampling, evaluation and the report. It is also the entry to `init` and `plan`, whose
// results it declares; docs/architecture.md has the map. It takes parsed configs and is the
// command's own: other programs run dploda.
package runner

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/crew"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/evaluate/features"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/nn/autoencoder"
	"github.com/dploda/dploda/internal/parts"
	"github.com/dploda/dploda/internal/process/buildinfo"
	"github.com/dploda/dploda/internal/process/logs"
	"github.com/dploda/dploda/internal/runplan"
	"github.com/dploda/dploda/internal/setup/forecast"
	"github.com/dploda/dploda/internal/sites/transport"
	"github.com/dploda/dploda/internal/statedir"
	"github.com/dploda/dploda/internal/storage/disk"
	"github.com/dploda/dploda/internal/storage/rundir"
	"github.com/dploda/dploda/internal/watch"
	"github.com/dploda/dploda/pipeline/results"
)

// ErrComplete says that a run folder's run was complete before this call; its
// report comes with it.
var ErrComplete = errors.New("the run is complete")

// RunOptions are what a run takes besides its config.
type RunOptions struct {
	Out        string  // the run folder
	State      string  // the site's state folder; "" is $XDG_STATE_HOME/dploda, for the demo a throw-away one
	Data       string  // takes the place of the config's folder
	ExportData string  // where to write the drawn sets
	Base       string  // where the base lies that the config names; "" where it says
	TestSeed   *uint64 // reproducible, public data only, not private
	Demo       bool
	Classifier string // a file of Retrain, which ExactAccuracy measures in place of the run's own
	// OwnLedger gives a run on images declared public a throw-away ledger, as test mode does.
	OwnLedger bool
	LogJSON   bool // run.log holds JSON, an object a line
	// Replica is set where this process is one coordinator of several.
	Replica crew.Replica
	// Owner is told what only the owner of private images may read: it must reach no
	// log and no saved output. Nil: nobody is told.
	Owner func(text string)
	// Read is told how many of the files with images have been read. It is for their owner's
	// terminal, too: times and counts tell of private images.
	Read func(done, of int)
	// Drawn is shown synthetic images as they come from the workers, and Spent the ledger as it
	// is when a run goes on after its private steps, and after each of them. Neither is called by two goroutines at once.
	Drawn func(some dataset.Dataset)
	Spent func(ledger.View)
	// Finish, once it is true, ends the sampling stage with the images that it has. It may be nil.
	Finish func() bool
	// Noiseless removes the noise, as the control of an audit. It needs a TestSeed.
	Noiseless bool

	intercept func(plan.Mechanism, coordinator.Learner) coordinator.Learner // tests replace releases by it

	encodingEvery time.Duration // tests shorten it
}

// run is one run under way.
type run struct {
	*runplan.Plan
	opts     RunOptions
	folder   *rundir.Folder
	obs      watch.Observer
	log      *slog.Logger
	dev      device.Device
	identity rundir.Identity
	train    dataset.Dataset
	units    *dataset.Units       // of train; a step samples them
	latents  *autoencoder.Latents // of train, for workers in this process; nil where they need none
	test     dataset.Dataset      // nil unless the data are declared public
	scored   *testSplit           // nil without score.test_images
	features *features.Network    // nil without evaluate.features
	timings  *rundir.Timings
	workers  *crew.Crew               // nil until a stage needs them; they serve all stages
	leading  *coordinator.Coordinator // nil unless private phases are under way, or still to come
	roster   *ledger.Roster           // nil in a run of one site
	relay    *transport.Conn          // nil until a joint run's ledger is opened
	replaced bool                     // others took over pieces of a stage's work
	broken   context.CancelCauseFunc
	partial  *parts.Store // of the stage under way: see once
	resumed  bool         // a sampling found images of an earlier attempt
	// synthetic is nil until this process has drawn them, or read them back.
	synthetic dataset.Dataset
}

// Run carries a config out, or goes on with it, and returns the report.
func Run(ctx context.Context, spec *config.RunSpec, opts RunOptions, obs watch.Observer) (*results.Report, error) {
	if obs == nil {
		obs = watch.Quiet{}
	}
	if opts.TestSeed != nil && !spec.Data.Public {
		return nil, fmt.Errorf("--test-seed makes the noise predictable, so it needs data.public: true, which says that the images are no secret")
	}
	resolve := runplan.ResolveAt
	if disk.Exists(opts.Out, "stages", rundir.StageReport) { // nothing is trained, so the method may be superseded
		resolve = runplan.LoadFinished
	}
	resolved, err := resolve(spec, cmp.Or(opts.Base, spec.Base))
	if err != nil {
		return nil, err
	}
	if opts.Noiseless && opts.TestSeed != nil {
		removeNoise(resolved.Mechanisms)
	}
	folder, err := rundir.Open(opts.Out, runHash(spec, opts.TestSeed), placed(spec, opts).Resolved())
	if err != nil {
		return nil, remedyForOtherConfig(err, opts.Out, spec)
	}
	defer folder.Close()
	r := &run{Plan: resolved, opts: opts, folder: folder, obs: obs, dev: choice.Current()}
	if folder.Done(rundir.StageReport) {
		report, err := r.loadReport()
		if err == nil {
			err = r.sameInputs(report)
		}
		if err == nil {
			err = r.once(ctx, rundir.StageReport, nil) // it may have been killed right after its mark
		}
		if err != nil {
			return nil, err
		}
		return report, ErrComplete
	}
	logFile, err := folder.Log()
	if err != nil {
		return nil, err
	}
	defer logFile.Close()
	format := logs.Text
	if opts.LogJSON {
		format = logs.JSON
	}
	r.log = format.New(logFile)
	r.log.Info("begin", "name", spec.Name, "version", buildinfo.Version, "device", choice.Description())
	timed := &stageLog{Observer: obs, log: r.log, every: cmp.Or(opts.encodingEvery, encodingEvery)}
	r.obs = timed
	report, err := r.withWorkers(ctx, r.stages)
	timed.end()
	switch {
	case err == nil:
		r.log.Info("complete")
	case ctx.Err() != nil:
		r.log.Info("stopped as asked")
	default:
		err = r.refused(err)
		r.log.Error("failed", "error", err)
	}
	return report, err
}

// runHash is what a run folder belongs to: the config and the test seed.
func runHash(spec *config.RunSpec, testSeed *uint64) string {
	if testSeed == nil {
		return spec.Hash()
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s test seed %d", spec.Hash(), *testSeed))
	return hex.EncodeToString(sum[:])
}

// stages carries out what the run folder does not mark as done.
func (r *run) stages(ctx context.Context) (*results.Report, error) {
	var err error
	if r.timings, err = rundir.LoadTimings(r.folder); err != nil {
		return nil, err
	}
	began := time.Now()
	if err := r.prepare(ctx); err != nil {
		return nil, err
	}
	r.timings.Start(began, r.term())
	defer r.closeCoordinator()
	if !r.folder.Done(rundir.StageFinetune) {
		if err := r.finetuneStage(ctx); err != nil {
			return nil, err
		}
		r.logRemarks()
	} else if r.opts.Spent != nil {
		view, err := r.ledgerView(ctx)
		if err != nil {
			return nil, err
		}
		r.opts.Spent(view)
	}
	var model *model // nil where the run makes no images
	if r.Generative != nil {
		if model, err = r.loadModel(); err != nil {
			return nil, err
		}
		if err := r.once(ctx, rundir.StageSample, func(ctx context.Context) error { return r.sampleStage(ctx, model) }); err != nil {
			return nil, err
		}
		if model.recipe.Sample.Tune { // the stage has rewritten the recipe, here or on the leader
			if model, err = r.loadModel(); err != nil {
				return nil, err
			}
		}
		if err := r.loadEarlyEnd(); err != nil {
			return nil, err
		}
	}
	if err := r.heldOutStages(ctx, model); err != nil {
		return nil, err
	}
	var report *results.Report
	err = r.once(ctx, rundir.StageReport, func(ctx context.Context) (err error) {
		report, err = r.reportStage(ctx, model)
		return err
	})
	if err == nil && report == nil { // another replica made it
		report, err = r.loadReport()
	}
	return report, err
}

// prepare opens the data, holds them against the base and against what the run
// began with, and fixes the run's identity.
func (r *run) prepare(ctx context.Context) error {
	if err := cmp.Or(r.checkFinish(), r.checkApproval()); err != nil {
		return err
	}
	if r.Generative != nil && !r.folder.Done(rundir.MarkAdmitted) {
		if err := r.checkDisk(0); err != nil {
			return fmt.Errorf("%w, or lower sample.images", err)
		}
	}
	var err error
	if r.features, err = features.Load(disk.Find(r.Spec.Evaluate.Features, r.Spec.Data.Beside), r.Base); err != nil {
		return err
	}
	r.obs.Stage("read the images")
	if err := r.openImages(); err != nil {
		return err
	}
	if r.Spec.Data.Public {
		if r.test, err = r.reader().Test(r.Spec.Data, r.opts.Data); err != nil {
			return err
		}
	}
	if err := r.refusePrivate(); err != nil {
		return err
	}
	if err := r.refuseSecondBudget(); err != nil {
		return err
	}
	r.tellOwner()
	r.tellOfDelta()
	if err := r.checkShape("images", r.train); err != nil {
		return err
	}
	if r.test != nil {
		if err := r.checkShape("held-out images", r.test); err != nil {
			return err
		}
	}
	if r.opts.ExportData != "" {
		if err := inputs.ExportDrawn(r.Spec.Data, r.opts.ExportData, r.train, r.test); err != nil {
			return err
		}
		r.obs.Note("wrote the drawn sets to " + r.opts.ExportData)
	}
	if path := r.folder.Path(identityFile); r.opts.Replica == nil && r.folder.Done(rundir.MarkAdmitted) && !disk.Exists(path) {
		return fmt.Errorf("%s is missing, by which the ledger knows this run: bring it back, or begin a new run with another --out", path)
	}
	if err := r.checkData(); err != nil {
		return err
	}
	if err := r.identify(); err != nil {
		return err
	}
	if err := r.sameBase(); err != nil {
		return err
	}
	if err := r.folder.Reconfigure(placed(r.Spec, r.opts).Resolved()); err != nil {
		return err
	}
	r.keepKind()
	if err := r.checkKinds(); err != nil {
		return err
	}
	if !r.folder.Done(rundir.StageFinetune) {
		if err := r.tryFeatures(ctx); err != nil {
			return err
		}
		if err := r.checkPhases(ctx); err != nil {
			return err
		}
		for _, n := range forecast.Cautions(r.Plan) {
			r.obs.Note(n)
		}
	}
	return ctx.Err()
}

// stateDir is where ledger, keys and checkpoints live: the site's, or for the
// demo and for test runs a throw-away one in the run folder.
func (r *run) stateDir() (string, error) {
	switch {
	case r.opts.Replica != nil:
		return r.opts.State, nil
	case r.throwAway():
		return r.folder.Private("state"), nil
	case r.opts.State != "":
		return r.opts.State, nil
	case r.opts.Demo:
		return r.folder.Private("state"), nil
	}
	return statedir.Dir("")
}

// throwAway reports that the run has a ledger of its own, whatever site there is.
func (r *run) throwAway() bool {
	return r.opts.TestSeed != nil || r.opts.OwnLedger && r.Spec.Data.Public
}

// removeNoise leaves one grid unit: no mechanism has less.
func removeNoise(mechanisms []plan.Mechanism) {
	for i := range mechanisms {
		mechanisms[i].SigmaInt = 1
	}
}
