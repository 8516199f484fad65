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
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/crew"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/evaluate"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/format/jsonfile"
	"github.com/dploda/dploda/internal/parts"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/runplan"
	"github.com/dploda/dploda/internal/sampler"
	"github.com/dploda/dploda/internal/storage/rundir"
	"github.com/dploda/dploda/internal/watch"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/sampling"
)

// SampleJob is sampling.Sample or Retrain on a cluster. It reads released files alone, and has no
// run in the ledger.
type SampleJob struct {
	Spec    *config.SampleJob // with the base and the encoder of its source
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

// RetrainedReportFile holds a job's Retrained.
const RetrainedReportFile = "retrained.json"

// sampleJob borrows a run's sampling stage, with its replicated parts and its workers. That run has
// neither phases nor images.
type sampleJob struct {
	SampleJob
	run *run
}

// Run carries the job out on one of the coordinators, or goes on with it.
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
	j := &sampleJob{s, &run{
		Plan: &runplan.Plan{Run: phase.Run{Spec: &config.RunSpec{Workers: config.Workers{Count: 1}}}},
		opts: RunOptions{Replica: s.Replica}, folder: folder, obs: obs, dev: choice.Current(),
	}}
	return j.run.once(ctx, rundir.StageSample, j.lead)
}

func (j *sampleJob) lead(ctx context.Context) (err error) {
	folder, s := j.run.folder, j.Spec
	if err := os.RemoveAll(folder.Share()); err != nil { // only the replicated parts count
		return err
	}
	opts := sampling.JobOptions(s)
	opts.Files, opts.Out, opts.Remote, opts.Drawn = j.Files, folder.Share(), j.draw, j.Drawn
	if len(opts.Formats) == 0 {
		opts.Formats = usualFormats
	}
	if !j.Retrain || s.Images != nil {
		if err := j.checkDisk(opts); err != nil {
			return err
		}
	}
	if j.Retrain {
		err = j.retrain(ctx)
	} else {
		_, err = sampling.Sample(ctx, opts, j.run.obs)
	}
	if planned := j.run.Spec.Sample.Images; err == nil && planned > 0 && j.Sampled != nil {
		err = j.Sampled(folder.Share(), planned)
	}
	if err != nil {
		return err
	}
	return folder.MarkDone(rundir.StageSample)
}

// checkDisk comes before anything takes memory for each image, which a mistyped --n would exhaust.
func (j *sampleJob) checkDisk(opts sampling.SampleOptions) error {
	in, err := opts.Inputs()
	if err != nil {
		return err
	}
	j.run.Base, j.run.Spec.Sample.Images = in.Base, in.Images
	if err := j.run.checkDisk(j.run.partial.Bytes()); err != nil {
		return fmt.Errorf("%v, or ask for fewer", err) // not %w: the job would wait for room, and hold up the queue
	}
	return nil
}

func (j *sampleJob) retrain(ctx context.Context) error {
	opts := RetrainOptions{Files: j.Files, Out: j.run.folder.Share(), Images: j.Spec.Images, Epochs: j.Spec.Epochs}
	trained, err := retrain(ctx, opts, j.draw, j.fit, j.run.obs)
	if err != nil {
		return err
	}
	trained.File = filepath.Base(trained.File)
	return jsonfile.Write(j.run.folder.Share(RetrainedReportFile), trained)
}

// hire describes the job to the workers, once. Those that offer the kind compute on it.
func (j *sampleJob) hire(job releasedJob, kind string) error {
	if j.run.workers != nil {
		return nil
	}
	body, err := job.encode()
	if err != nil {
		return err
	}
	if sharer, ok := j.Replica.(crew.Sharer); ok {
		sharer.ShareSampling(body)
	}
	j.run.identity.Kinds = []string{cmp.Or(j.Spec.Kind, kind)}
	j.run.workers = crew.OfCluster(j.Replica.Fleet(j.run.identity.Kinds, body))
	return nil
}

// draw is a sampling.Remote.
func (j *sampleJob) draw(ctx context.Context, g *sampler.Generator, recipe results.Recipe, files map[string][]byte, set *parts.Images) (string, error) {
	r, m := j.run, &model{g, recipe, maps.Clone(files)}
	delete(m.files, sampler.AdapterFile) // its weights travel by themselves
	if err := j.hire(releasedJob{j.Spec.Base, j.Spec.Encoder, runplan.BaseDigest(g.Base), g.Adapter.Spec}, choice.CPU().Drawing(g.Adapter.Device)); err != nil {
		return "", err
	}
	parameters, err := encodeSamplingWith(m, &samplingOptions{g.Settings, g.Turn, g.Where, g.WhereKinds})
	if err != nil {
		return "", err
	}
	id := j.Replica.RunID()
	set.Store, set.Fingerprint = r.partial, id[:]
	if err := set.Scan(ctx, r.obs); err != nil {
		return "", err
	}
	progress := watch.Progress{Stage: "sample", Done: set.Stored(), Total: set.Len(), Unit: "images"}
	r.obs.Progress(progress)
	if err := (&drawing{run: r, model: m, set: set, done: progress.Done}).complete(ctx, parameters); err != nil {
		return "", err
	}
	return ledger.Arithmetic(slices.Sorted(maps.Keys(set.Kinds()))), nil
}

// fit is fitToSamples on the workers, with replicated checkpoints.
func (j *sampleJob) fit(ctx context.Context, settings *phase.Run, folder string) (trained *evaluate.Result, _ error) {
	if j.Training != nil {
		j.Training()
	}
	synthetic, c, err := prepareFit(settings, folder, j.run.obs)
	if err != nil {
		return nil, err
	}
	if err := j.hire(releasedJob{}, choice.CPU().Kind()); err != nil {
		return nil, err
	}
	inputs := &evaluate.Inputs{Run: settings, Sets: map[string]dataset.Dataset{syntheticImages: synthetic}}
	preloaded := evaluate.Preload(inputs.Sets)
	parameters, err := evaluate.EncodeSets(preloaded)
	if err != nil {
		return nil, err
	}
	t := evaluate.Training{Set: syntheticImages, First: synthetic.Len(), Network: string(c.Network), Score: evaluate.ScoreReport, Keep: true}
	err = j.run.withFleet(ctx, phaseEvaluate, parameters, func(ctx context.Context, workers fleet.Fleet) (err error) {
		for c.Pool = (fleetPool{workers}); ; {
			if len(preloaded) > 0 {
				c.Preloaded = string(t.JSON())
			}
			if trained, err = inputs.Resume(ctx, j.run.partial, t, c); err != nil {
				return err
			}
			if t.Epochs = evaluate.Longer(trained.Report, synthetic, c.Batch); t.Epochs == 0 {
				return nil
			}
		}
	})
	return trained, err
}
