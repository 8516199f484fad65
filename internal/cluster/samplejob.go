package cluster

import (
	"context"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"

	"github.com/dploda/dploda/internal/format/bases"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/run/report/page"
	"github.com/dploda/dploda/internal/run/runner"
	"github.com/dploda/dploda/pipeline/sampling"
)

// sample carries out a sampling or a retraining.
func (l *launcher) sample(ctx context.Context, j jobs.Job) (string, error) {
	spec, err := config.ParseSampleJob(j.Config)
	if err != nil {
		return "", err
	}
	obs := l.observe(j, page.TrackSampling(j.Name, l.dir.run(j.Job)))
	job := runner.SampleJob{
		Spec: spec, Retrain: j.Kind == jobs.Retrain, Out: l.dir.run(j.Job), Drawn: obs.page.Drawn,
		Training: func() { obs.enter("classifier") },
		Sampled:  func(share string, planned int) error { return writeSummary(obs.page, share, planned) },
		Replica:  l.replica(ctx, j, home{mixes: spec.Kind == "", fixed: spec.Kind != ""}, obs),
	}
	if err := l.gatherInputs(ctx, j.Job, &job); err != nil {
		return "", err
	}
	if err := job.Run(ctx, obs); err != nil {
		return "", err
	}
	text := "the images are drawn"
	if job.Retrain {
		text = "the classifier is trained"
	}
	if s, _ := l.archives.summary(ctx, j.Job); s.Text != "" { // whoever fetches the job hears of damage
		text += " (" + s.Text + ")"
	} else if endedEarly(l.store.Jobs(), j.Job) {
		text += " (ended early)"
	}
	return text + ", at no cost in ε", nil
}

// checkSampling refuses options that do not fit the job which they sample from, before they wait in the queue.
// The client has checked those of an uploaded model.
func checkSampling(view jobs.View, job jobs.Submit) error {
	if !job.Kind.PostProcesses() {
		return nil
	}
	spec, err := config.ParseSampleJob(job.Config)
	if err != nil || spec.Job == "" {
		return err
	}
	_, run, err := sourceOf(view, spec)
	if err != nil {
		return err
	}
	return sampling.JobOptions(spec).Check(run)
}

func sourceOf(view jobs.View, spec *config.SampleJob) (jobs.Job, *config.RunSpec, error) {
	source, err := view.CompleteRun(spec.Job)
	if err != nil {
		return source, nil, err
	}
	run, err := runSpec(source)
	return source, run, err
}

// gatherInputs brings the run's released files and its public models to this coordinator.
func (l *launcher) gatherInputs(ctx context.Context, id jobs.ID, job *runner.SampleJob) (err error) {
	spec := job.Spec
	draws := !job.Retrain || spec.Images != nil
	job.Files.Run = filepath.Join(l.dir.job(id), rundir.PartsFolder, "source")
	if err := os.MkdirAll(job.Files.Run, 0o700); err != nil {
		return err
	}
	unpack := func(archive io.Reader) error {
		_, err := rundir.UnpackSome(archive, math.MaxInt64, job.Files.Run, func(name string) bool {
			return strings.Count(name, "/") == 1 && !(draws && strings.HasSuffix(name, ".npz"))
		})
		return err
	}
	if spec.Job == "" {
		err = l.readUpload(ctx, spec.Share, unpack)
	} else {
		err = l.readSource(ctx, spec, unpack)
	}
	if err != nil || !draws {
		return err
	}
	if job.Files.Base, err = l.bases.folder(ctx, spec.Base); err != nil {
		return err
	}
	job.Files.Encoder, err = l.bases.folder(ctx, spec.Encoder)
	return err
}

func (l *launcher) readUpload(ctx context.Context, name string, read func(archive io.Reader) error) error {
	folder, err := l.bases.folder(ctx, name)
	if err != nil {
		return err
	}
	archive, err := os.Open(filepath.Join(folder, bases.ShareFile))
	if err != nil {
		return err
	}
	defer archive.Close()
	return read(archive)
}

// readSource reads the archives of the job that spec names, and gives spec that job's base and encoder.
func (l *launcher) readSource(ctx context.Context, spec *config.SampleJob, read func(archive io.Reader) error) error {
	source, run, err := sourceOf(l.store.Jobs(), spec)
	if err != nil {
		return err
	}
	spec.Base = run.Base
	spec.Encoder = run.Encoder()
	for _, stage := range source.Stages {
		f, ok := source.File(blobName(stage))
		if !ok {
			continue
		}
		archive, err := l.archives.read(ctx, source.Job, stage, f)
		if err == nil {
			err = read(archive)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
