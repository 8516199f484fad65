package runner

import (
	"context"
	"crypto/sha256"

	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase/parts"
	"github.com/dploda/dploda/internal/run/crew"
	"github.com/dploda/dploda/internal/run/runner/tasks"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/system/watch"
)

// workerPool holds the workers of all stages. It hires them when the first stage needs them: a run that
// has only its report left may need none.
type workerPool struct {
	scheduler scheduler
	hire      func(context.Context) (*crew.Crew, error)
	home      []string // the device types that the work belongs on
	threads   int      // of a worker
	cards     int      // the GPUs of a worker; 0 if that is not known
	lanes     int      // assumed for a device type that this program does not know
	cancel    func()   // ends the context of newWorkerPool

	hired    *crew.Crew // see start
	replaced bool       // a new fleet has taken over pieces of work
}

// newWorkerPool returns a run's pool, and a context that ends if too many of its workers fail for good.
func newWorkerPool(parent context.Context, p *prepared) (context.Context, *workerPool) {
	ctx, broken := context.WithCancelCause(parent)
	w := &workerPool{
		scheduler: p.exec.scheduler,
		hire:      func(ctx context.Context) (*crew.Crew, error) { return p.exec.scheduler.hire(ctx, p, broken) },
		home:      homeKinds(p.Spec, p.identity),
		threads:   p.exec.workerThreads,
		cards:     p.exec.workerCards,
		lanes:     p.dev.Lanes(),
		cancel:    func() { broken(nil) },
	}
	return ctx, w
}

// once carries out a stage that is not done yet, on one machine, and marks it as done.
func (w *workerPool) once(ctx context.Context, in workspace, stage string, do func(context.Context, *dispatcher) error) error {
	in.obs.end() // a follower begins no stage while it waits
	return w.scheduler.once(ctx, in.folder, stage, func(ctx context.Context, partial *parts.Store) error {
		if err := do(ctx, &dispatcher{w, partial, in.folder, in.obs}); err != nil {
			return err
		}
		return in.folder.FinishStage(stage)
	})
}

// close lets the workers go, and returns err. If failing workers caused err, it returns their failure instead. stopped
// says that a person ended the run.
func (w *workerPool) close(err error, stopped bool) error {
	defer w.cancel()
	if w.hired == nil {
		return err
	}
	defer w.hired.Close()
	if err == nil {
		return nil
	}
	return w.hired.Explain(err, stopped)
}

// start returns the workers, and hires them the first time.
func (w *workerPool) start(ctx context.Context) (_ *crew.Crew, err error) {
	if w.hired == nil {
		w.hired, err = w.hire(ctx)
	}
	return w.hired, err
}

// current returns the fleet that this process leads now, or nil. It hires nobody.
func (w *workerPool) current() fleet.Fleet {
	if w.hired == nil {
		return nil
	}
	workers, err := w.hired.Provide(crew.ThisTerm)
	if err != nil { // this coordinator does not lead
		return nil
	}
	return workers
}

// ready counts the workers that are ready now.
func (w *workerPool) ready() int {
	if workers := w.current(); workers != nil {
		return len(workers.Workers())
	}
	return 0
}

// lost counts the workers that the current fleet has lost.
func (w *workerPool) lost() int {
	if counted, ok := w.current().(interface{ Losses() int }); ok {
		return counted.Losses()
	}
	return 0
}

// measure starts a stage's clock, and returns the function that stops it. Workers read all private images before they
// are ready, and the time that takes would reveal the number of images. So no time is recorded if the workers had yet
// to start, or were replaced meanwhile.
func (w *workerPool) measure(timings *rundir.Timings, stage string) (stop func()) {
	if w.ready() == 0 {
		return func() {}
	}
	measured := timings.Measure(stage)
	return func() {
		if !w.replaced {
			measured()
		}
	}
}

// newJob describes a run to its workers, with its config as they are to read it.
func newJob(p *prepared, spec *config.RunSpec) (crew.Job, error) {
	job := crew.Job{
		Config:        string(spec.Resolved()),
		BaseHash:      runplan.BaseDigest(p.Base) + p.EncoderHash(),
		Threads:       spec.Workers.Threads,
		Public:        spec.Data.Public,
		Domain:        spec.Privacy.Domain,
		Mechanisms:    p.Mechanisms,
		Contributions: tasks.ContributionVersion(p.Mechanisms, p.identity.UnitCoins),
		Trained:       p.Base.Autoencoder != nil && p.folder.Done(rundir.StageFit),
		NoImages:      p.data == nil,
	}
	if job.NoImages {
		return job, nil
	}
	job.DataKey = p.workersKey()
	job.Fingerprint = p.data.Train.Sequence(job.DataKey) // depends on the order, since a step's assignment names units by their indices
	job.TestFingerprint = p.data.Scored.Sequence(job.DataKey)
	job.Added, job.TestAdded = p.data.Train.Added(), p.data.Scored.Added()
	folder, err := inputs.Folder(p.Spec.Data, p.opts.Data)
	job.Data = folder
	return job, err
}

// dispatcher deals the pieces of one stage to the workers, and keeps their partial results.
type dispatcher struct {
	workers *workerPool
	partial *parts.Store
	folder  *rundir.Folder
	obs     watch.Observer
}

// withFleet gives a phase's parameters to the workers, and calls work. If other workers take over
// meanwhile, it calls work again with those.
func (d *dispatcher) withFleet(
	ctx context.Context, phase string, parameters []byte, work func(fleet.Measured) error,
) error {
	started, err := d.workers.start(ctx)
	if err != nil {
		return err
	}
	hash := sha256.New()
	hash.Write([]byte(phase + "\n"))
	hash.Write(parameters)
	release := fleet.Release{
		Phase: phase, Parameters: parameters, StateHash: [sha256.Size]byte(hash.Sum(nil)),
		Shared: d.partial.Stage == rundir.StageSample,
	}
	for {
		workers, err := started.Provide(crew.ThisTerm)
		if err != nil {
			return err
		}
		if err = workers.Release(ctx, release); err == nil {
			err = work(workers.(fleet.Measured)) // every fleet of a crew is Measured
		}
		if c, ok := workers.(fleet.Changing); err == nil || ctx.Err() != nil || !ok || !c.Replaced() {
			return err
		}
		d.workers.replaced = true
	}
}
