package runner

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"io"
	"time"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/crew"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/report/metrics"
	"github.com/dploda/dploda/internal/runplan"
	"github.com/dploda/dploda/internal/storage/rundir"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/worker"
)

// withWorkers carries out the stages of a run. The workers that one of them starts
// serve the following ones and end with the last; if too many of them fail for
// good, the stages' context ends.
func (r *run) withWorkers(ctx context.Context, stages func(context.Context) (*results.Report, error)) (*results.Report, error) {
	inner, broken := context.WithCancelCause(ctx)
	defer broken(nil)
	r.broken = broken
	report, err := stages(inner)
	if r.workers != nil {
		defer r.workers.Close()
		if err != nil {
			err = r.workers.Explain(err, ctx.Err() != nil)
		}
	}
	return report, err
}

// startWorkers starts the config's workers, unless they are there.
func (r *run) startWorkers(ctx context.Context) (_ *crew.Crew, err error) {
	if r.workers == nil {
		r.workers, err = r.newCrew(ctx)
	}
	return r.workers, err
}

func (r *run) newCrew(ctx context.Context) (*crew.Crew, error) {
	content, err := r.job()
	if err != nil {
		return nil, err
	}
	if r.opts.Replica != nil {
		if err := errors.Join(r.requireProof(), r.shareSampling()); err != nil {
			return nil, err
		}
		return crew.OfCluster(r.opts.Replica.Fleet(r.kinds(), content)), nil
	}
	w := r.Spec.Workers
	return crew.Start(ctx, crew.Options{
		Run: r.identity.RunID, Kind: r.dev.Kind(), Job: content, Count: w.Count, Need: max(1, w.Min),
		Processes: w.Processes, Log: r.log, Goroutine: r.goroutineWorker,
	}, r.broken)
}

// countWorkers is the config's count on one machine. On a cluster it is the most that this
// coordinator has led at once, in a private step or now.
func (r *run) countWorkers() (int, error) {
	if r.opts.Replica == nil {
		return r.Spec.Workers.Count, nil
	}
	most, err := metrics.MostWorkers(r.folder.Path(rundir.MetricsFile))
	if r.workers != nil {
		if now, err := r.workers.Provide(crew.ThisTerm); err == nil {
			most = max(most, len(now.Workers()))
		}
	}
	return max(most, 1), err
}

// job is what the workers are told of the run.
func (r *run) job() ([]byte, error) {
	folder, err := inputs.Folder(r.Spec.Data, r.opts.Data)
	if err != nil {
		return nil, err
	}
	spec, cores, kept, encoder := *r.Spec, r.Spec.Workers.Threads, "", ""
	if r.opts.Replica == nil { // else each worker has the base in a place of its own, and cores
		spec.Base, cores, kept = cmp.Or(r.opts.Base, spec.Base), runplan.Threads(spec.Workers), r.keepsIn()
		spec.NameEncoder(runplan.EncoderFolder(r.Spec))
		encoder = r.Encoder.Settings()
		if spec.Data.Units, err = inputs.UnitFile(spec.Data, r.opts.Data); err != nil {
			return nil, err
		}
	}
	// Not the run's own fingerprint: the shares of a step are numbers of examples.
	numbered := dataset.Sequence(r.identity.DataKey, r.train, r.units)
	return json.Marshal(crew.Job{
		Config: string(spec.Resolved()), Data: folder, Kept: kept, BaseHash: runplan.BaseDigest(r.Base) + r.EncoderHash(), Threads: cores, Public: r.Spec.Data.Public,
		Domain:  r.Spec.Privacy.Domain,
		DataKey: r.identity.DataKey, Fingerprint: numbered[:], Mechanisms: r.Mechanisms, Contributions: contributionVersion(r.Mechanisms, r.identity.UnitCoins), Trained: r.trained(),
		TestFingerprint: r.scored.digest(dataset.Sequence, r.identity.DataKey), EncoderSettings: encoder,
	})
}

// goroutineWorker works in this process.
func (r *run) goroutineWorker(ctx context.Context, c *crew.Crew, credentials bus.Credentials) error {
	if shown, ok := r.obs.(*stageLog); ok {
		ctx = phase.WithProgress(ctx, func(share float64) { shown.encoded(share, time.Now()) })
	}
	return worker.Run(ctx, worker.Options{
		Connection: worker.InProcess(c.Server.Server, credentials), Kind: r.dev.Kind(), Logger: r.log, Sound: choice.For(r.dev.Kind()).Check,
		NewTasks: func([]byte) (map[string]worker.Task, error) { return r.tasks() }, Homogeneous: true,
	})
}

// tasks are those of a worker in this process, on the images already in memory.
func (r *run) tasks() (map[string]worker.Task, error) {
	return (&taskFactory{
		Plan: r.Plan, data: r.train, latents: r.latents, units: r.units, scored: r.scored, dev: r.dev, threads: runplan.Threads(r.Spec.Workers),
	}).tasks()
}

// ServeWorker is a worker process: it reads its credentials and works until
// the run is over.
func ServeWorker(ctx context.Context, credentials io.Reader) error {
	c, err := bus.ReadCredentials(credentials)
	if err != nil {
		return err
	}
	return worker.Run(ctx, worker.Options{
		Connection: worker.Dial(c), Kind: choice.Current().Kind(), Sound: choice.Process().Check,
		NewTasks: (&WorkerTasks{Process: ctx}).New, Homogeneous: true,
	})
}

// withFleet gives a phase's parameters to the workers, and calls work. If other workers take over
// meanwhile, it calls work again with those. They are a fleet.Measured, as all of a crew.
func (r *run) withFleet(ctx context.Context, phase string, parameters []byte, work func(context.Context, fleet.Fleet) error) error {
	started, err := r.startWorkers(ctx)
	if err != nil {
		return err
	}
	hash := sha256.New()
	hash.Write([]byte(phase + "\n"))
	hash.Write(parameters)
	release := fleet.Release{Phase: phase, StateHash: [sha256.Size]byte(hash.Sum(nil)), Parameters: parameters}
	release.Shared = r.partial != nil && r.partial.Stage == rundir.StageSample
	for {
		workers, err := started.Provide(crew.ThisTerm)
		if err != nil {
			return err
		}
		if err = workers.Release(ctx, release); err == nil {
			err = r.workWith(ctx, phase, workers.(fleet.Measured), work)
		}
		if c, ok := workers.(fleet.Changing); err == nil || ctx.Err() != nil || !ok || !c.Replaced() {
			return err
		}
		r.replaced = true
	}
}

// workWith records the kinds of device of a cluster's evaluation; a sampling's are in its parts.
func (r *run) workWith(ctx context.Context, phase string, workers fleet.Measured, work func(context.Context, fleet.Fleet) error) error {
	if phase != phaseEvaluate || r.opts.Replica == nil {
		return work(ctx, workers)
	}
	recorded, err := r.newEvaluators(ctx, workers)
	if err != nil {
		return err
	}
	return work(ctx, recorded)
}
