package runner

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/jsonfile"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/format/sums"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/parts"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/run/crew"
	"github.com/dploda/dploda/internal/run/evaluate"
	"github.com/dploda/dploda/internal/run/evaluate/retrain"
	"github.com/dploda/dploda/internal/run/runner/tasks"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/sampling"
)

// SampleJob is sampling.Sample or retrain.Run on a cluster. It reads released files alone, and has no
// run in the ledger.
type SampleJob struct {
	Spec    *config.SampleJob // also names the base and the encoder of the run that it samples from
	Retrain bool
	Files   sampling.SharedFiles // on this coordinator
	Out     string               // a run folder, whose share/ gets what the command would write
	Replica crew.Replica
	Drawn   func(some dataset.Dataset) // as in RunOptions
	// Training, unless nil, is called when the sampling is over and the training begins.
	Training func()
	// Sampled, unless nil, is called before share/ is published, if images were drawn. planned is how many were asked for.
	Sampled func(share string, planned int) error
}

// RetrainedReportFile holds a job's retrain.Result.
const RetrainedReportFile = "retrained.json"

// Run carries the job out on one of the coordinators, or resumes it.
func (s SampleJob) Run(ctx context.Context, obs watch.Observer) error {
	text, hash, err := s.Spec.Resolved()
	if err != nil {
		return err
	}
	folder, err := rundir.Open(s.Out, hash, []byte(text))
	if err != nil {
		return err
	}
	defer folder.Close()
	exec := &replicated{replica: s.Replica, spec: new(config.RunSpec)}
	workers := &workerPool{threads: exec.profile().workerThreads, lanes: choice.Current().Lanes()}
	return exec.once(ctx, folder, rundir.StageSample, func(ctx context.Context, partial *parts.Store) error {
		j := &ledSampleJob{s, &dispatcher{workers, partial, folder, obs}, exec}
		if err := j.lead(ctx); err != nil {
			return err
		}
		return folder.MarkDone(rundir.StageSample)
	})
}

// ledSampleJob is a SampleJob on the coordinator that leads.
type ledSampleJob struct {
	SampleJob
	*dispatcher
	exec *replicated
}

func (j *ledSampleJob) lead(ctx context.Context) (err error) {
	share := j.folder.Share()
	if err := os.RemoveAll(share); err != nil { // start from the replicated parts, not from an interrupted attempt's files
		return err
	}
	opts := sampling.JobOptions(j.Spec)
	opts.Files = j.Files
	opts.Out = share
	opts.Remote = j.drawRemotely
	opts.Drawn = j.Drawn
	if len(opts.Formats) == 0 {
		opts.Formats = retrain.UsualFormats
	}
	planned := 0
	if !j.Retrain || j.Spec.Images != nil {
		if planned, err = j.checkRoom(opts); err != nil {
			return err
		}
	}
	if j.Retrain {
		err = j.retrain(ctx)
	} else {
		_, err = sampling.Sample(ctx, opts, j.obs)
	}
	if err == nil {
		err = sums.Extend(share, RetrainedReportFile, devicesFile(rundir.StageSample))
	}
	if err == nil && planned > 0 && j.Sampled != nil {
		err = j.Sampled(share, planned)
	}
	return err
}

// checkRoom returns how many images are asked for, if the disk has room for them. It comes before
// anything takes memory for each image, which a mistyped --n would exhaust.
func (j *ledSampleJob) checkRoom(opts sampling.SampleOptions) (int, error) {
	in, err := opts.Inputs()
	if err != nil {
		return 0, err
	}
	asked := &runplan.Plan{Run: phase.Run{Base: in.Base, Spec: &config.RunSpec{Sample: config.Sample{Images: in.Images}}}}
	const copies = 2 // those in share/, and the stage's archive
	if err := checkDisk(asked, j.folder, copies, j.partial.Bytes()); err != nil {
		return 0, fmt.Errorf("%v, or ask for fewer", err) // not %w: the job would wait for room, and hold up the queue
	}
	return in.Images, nil
}

func (j *ledSampleJob) retrain(ctx context.Context) error {
	opts := retrain.Options{Files: j.Files, Out: j.folder.Share(), Images: j.Spec.Images, Epochs: j.Spec.Epochs}
	trained, err := retrain.RunOn(ctx, opts, j.drawRemotely, j.fitRemotely, j.obs)
	if err != nil {
		return err
	}
	trained.File = filepath.Base(trained.File)
	return jsonfile.Write(j.folder.Share(RetrainedReportFile), trained)
}

// hire describes the job to the workers, unless it has done so before. Workers that offer the job's device type compute
// on it.
func (j *ledSampleJob) hire(job tasks.ReleasedJob, kind string) error {
	if j.workers.hired != nil {
		return nil
	}
	body, err := job.Encode()
	if err != nil {
		return err
	}
	if sharer, ok := j.Replica.(crew.Sharer); ok {
		sharer.ShareSampling(body)
	}
	j.workers.home = []string{cmp.Or(j.Spec.Kind, kind)}
	j.workers.hired = crew.OfCluster(j.Replica.Fleet(j.workers.home, body))
	return nil
}

// drawRemotely draws the images that a set lacks on the workers. It implements sampling.Remote.
func (j *ledSampleJob) drawRemotely(
	ctx context.Context, g *sampler.Generator, recipe results.Recipe, files map[string][]byte, set *parts.Images,
) (string, error) {
	job := tasks.ReleasedJob{
		Base: j.Spec.Base, Encoder: j.Spec.Encoder, BaseHash: runplan.BaseDigest(g.Base), Adapter: g.Adapter.Spec,
	}
	if err := j.hire(job, choice.CPU().Drawing(g.Adapter.Device)); err != nil {
		return "", err
	}
	files = maps.Clone(files)
	delete(files, sampler.AdapterFile) // EncodeSampling sends the adapter's weights separately
	options := &tasks.SamplingOptions{Settings: g.Settings, Turn: g.Turn, Where: g.Where, WhereKinds: g.WhereKinds}
	parameters, err := tasks.EncodeSampling(g, recipe, files, options)
	if err != nil {
		return "", err
	}
	id := j.Replica.RunID()
	set.Store = j.partial
	set.Fingerprint = id[:]
	if err := set.Scan(ctx, j.obs); err != nil {
		return "", err
	}
	j.obs.Progress(watch.Progress{Stage: "sample", Done: set.Stored(), Total: set.Len(), Unit: "images"})
	if err := j.complete(ctx, g, set, parameters, j.exec.finishing); err != nil {
		return "", err
	}
	return ledger.Arithmetic(slices.Sorted(maps.Keys(set.Kinds()))), nil
}

// fitRemotely trains on the workers, with replicated checkpoints. It implements retrain.Fitter.
func (j *ledSampleJob) fitRemotely(ctx context.Context, settings *phase.Run, folder string) (*evaluate.Result, error) {
	if j.Training != nil {
		j.Training()
	}
	synthetic, _, err := retrain.Prepare(settings, folder, j.obs)
	if err != nil {
		return nil, err
	}
	if err := j.hire(tasks.ReleasedJob{}, choice.CPU().Kind()); err != nil {
		return nil, err
	}
	return j.fitClassifier(ctx, evaluate.Inputs{Run: settings}, synthetic)
}
