package runner

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/nn/encoder"
	"github.com/dploda/dploda/internal/setup/forecast"
	"github.com/dploda/dploda/internal/storage/disk"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/internal/watch"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/sampling"
)

// distilling is taught, with a base whose encoder can paint, and 5 distilled images of each class.
func distilling(t *testing.T) (*config.RunSpec, RunOptions) {
	public := barred(t, 300, 4)
	spec, opts := taught(t, first(public, 45))
	b, err := pretrained.Load(spec.Base)
	must(t, err)
	n, err := encoder.Load("../nn/encoder/testdata/resnet18", 16)
	must(t, err)
	n, err = n.Cut(1)
	must(t, err)
	b.Encoder, b.Public.Features, err = encoder.Fit(t.Context(), choice.Current(), 1, n, public)
	must(t, err)
	b.Public.Encoder, b.Public.Features = b.Encoder.Hash, b.Public.Features[:45]
	must(t, b.SaveKnowledge(spec.Base))
	spec.Teacher.Epsilon, spec.Teacher.LeastLikeness = 4.5, 0.3
	spec.Distill = &config.Distill{Epsilon: 5, Rounds: 2, PerClass: 5, Steps: 10}
	return spec, opts
}

func TestDistilledImagesComeFirstAndAreCharged(t *testing.T) {
	t.Parallel()
	spec, opts := distilling(t)
	// The noise is real: so many images put every count and class mean far clear of it.
	opts.TestSeed, spec.Data.NominalSize, spec.Distill.Clusters = nil, 3000, 1
	must(t, dataset.WriteIdx(opts.Data, dataset.Train, barred(t, 3000, 2)))
	report, err := Run(t.Context(), spec, opts, nil)
	must(t, err)
	d, p := report.Distilled, report.PublicImages
	if d.Images != 15 || d.Clusters != 3 || d.Accuracy == nil || p == nil || p.Images != 105 || p.After != 5 {
		t.Fatalf("distilled %+v, public %+v", d, p)
	}
	s, err := results.ReadStatement(filepath.Join(opts.Out, "share"))
	must(t, err)
	if alone := *d.EpsilonAlone; alone < 3 || alone > 5 || s.EpsilonSpent <= max(alone, *report.Teacher.EpsilonAlone) || s.EpsilonGranted > spec.Privacy.Epsilon {
		t.Errorf("the clusters cost %v, the run %v of %v", alone, s.EpsilonSpent, s.EpsilonGranted)
	}
	for file, want := range map[string]string{"PRIVACY.md": phaseClusters, results.PageFile: "all but the first 5, which are distilled"} {
		if !bytes.Contains(fileOf(t, opts.Out, "share", file), []byte(want)) {
			t.Errorf("%s does not say %q", file, want)
		}
	}

	files, out := sampling.SharedFiles{Run: opts.Out}, t.TempDir()
	again, err := sampling.Sample(t.Context(), sampling.SampleOptions{Files: files, Out: out, Formats: []string{sampling.FormatNPZ}, Threads: 3}, nil)
	must(t, err)
	if !bytes.Equal(fileOf(t, out, "samples.npz"), fileOf(t, opts.Out, "share", "samples.npz")) || again.Distilled != d.Images {
		t.Error("'sample' gives other images, labels or counts than the run")
	}
	//lint:ignore SA1019 released configs need it
	path := filepath.Join(opts.Out, "share", sampling.ClustersFile)
	//lint:ignore SA1019 released configs need it
	must(t, os.WriteFile(path, fileOf(t, opts.Out, "share", sampling.TeacherFile), 0o600))
	if _, err := sampling.Open(files); err == nil || !strings.Contains(err.Error(), "clusters.safetensors is damaged") {
		t.Errorf("with another file: %v", err)
	}
	must(t, os.Remove(path))
	if _, err := sampling.Open(files); err == nil || !strings.Contains(err.Error(), "clusters.safetensors is missing") {
		t.Errorf("without the file: %v", err)
	}
}

// inTheClusters stops a run after a round of that phase.
type inTheClusters struct {
	watch.Quiet
	stop func()
}

func (o inTheClusters) Progress(p watch.Progress) {
	if p.Stage == phaseClusters && p.Done == 1 {
		o.stop()
	}
}

// A class of a few images gets no picture, and the others' are the same after a stop.
func TestClustersGoOnWithOtherWorkers(t *testing.T) {
	testtier.Need(t, "whole runs of a superseded method")
	t.Parallel()
	spec, opts := distilling(t)
	spec.Evaluate.Classifiers = nil
	all := barred(t, 450, 2)
	var pixels []uint8
	var labels []uint16
	for i := range all.Len() {
		if all.Label(i) < 2 || i < 9 {
			pixels, labels = append(pixels, all.Image(i)...), append(labels, uint16(all.Label(i)))
		}
	}
	uneven, err := dataset.NewMemory(1, 8, 8, all.Classes(), pixels, labels)
	must(t, err)
	must(t, dataset.WriteIdx(opts.Data, dataset.Train, uneven))
	report, err := Run(t.Context(), spec, opts, nil)
	must(t, err)
	if d := report.Distilled; d.Images != 10 || !strings.Contains(d.Sentence(), "None shows c") {
		t.Errorf("distilled %+v", d)
	}
	want := fileOf(t, opts.Out, "share", "samples.npz")

	opts.Out = filepath.Join(t.TempDir(), "run")
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	if _, err := Run(ctx, spec, opts, inTheClusters{stop: stop}); err == nil {
		t.Fatal("the run was not stopped")
	}
	spec.Workers.Count = 1
	_, err = Run(t.Context(), spec, opts, nil)
	must(t, err)
	if !bytes.Equal(fileOf(t, opts.Out, "share", "samples.npz"), want) {
		t.Error("other images or labels come of it")
	}
}

func TestDistillingIsRefusedBeforeAnyCharge(t *testing.T) {
	t.Parallel()
	good, opts := distilling(t)
	for want, spoil := range map[string]func(*config.RunSpec){
		"needs the section teacher": func(s *config.RunSpec) { s.Teacher = nil },
		"knowledge.stages: 2":       func(s *config.RunSpec) { s.Base = baseWith(t, barred(t, 45, 4)) },
		"or lower distill.epsilon":  func(s *config.RunSpec) { s.Distill.Epsilon = 8 },
	} {
		spec := *good
		spec.Distill = new(*good.Distill)
		spoil(&spec)
		err := spec.Validate()
		if err == nil {
			_, err = Run(t.Context(), &spec, opts, nil)
		}
		if err == nil || !strings.Contains(err.Error(), want) || disk.Exists(opts.Out, identityFile) {
			t.Errorf("want %q before the run is admitted, got %v", want, err)
		}
	}
}

func TestDistillingIsForecast(t *testing.T) {
	spec, _ := distilling(t)
	spec.Distill.Clusters = 4
	f, err := forecast.New(t.Context(), spec, forecast.Options{Epsilons: []float64{8.2}, Measure: 1, State: t.TempDir()})
	must(t, err)
	for _, want := range []string{"distill: ε 5 by itself", "4 clusters of about 25", "15 images in all", "a cluster of 25 hardly stands clear"} {
		if !strings.Contains(f.Text(), want) {
			t.Errorf("no %q in\n%s", want, f.Text())
		}
	}
	if h := f.Rows[0].Hours; !(h.Distill > 0 && h.Total > h.Distill) {
		t.Errorf("hours %+v", h)
	}
}
