package runner

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/inspect"
	"github.com/dploda/dploda/internal/nn/encoder"
	"github.com/dploda/dploda/internal/setup/forecast"
	"github.com/dploda/dploda/internal/storage/disk"
	"github.com/dploda/dploda/internal/storage/tags"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/internal/watch"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/sampling"
)

const phaseTeacher, phaseClusters = "teacher", "clusters"

// baseWith is a tiny base that brings these public images and the shipped encoder.
func baseWith(t *testing.T, public dataset.Dataset) string {
	folder := tinyBase(t, true)
	b, err := pretrained.Load(folder)
	must(t, err)
	b.Encoder, err = encoder.Shipped()
	must(t, err)
	b.Public, err = pretrained.NewPublicImages(public, encoder.All(public), "<drawn>", "CC0")
	must(t, err)
	mapper, err := b.Encoder.On(choice.Current(), 1)
	must(t, err)
	b.Public.Encoder = b.Encoder.Hash
	b.Public.Features, err = mapper.Features(t.Context(), public, encoder.All(public))
	must(t, err)
	must(t, b.SaveKnowledge(folder))
	return folder
}

// taught is a run on barred images, declared public, whose teacher may choose among a base's.
func taught(t *testing.T, public dataset.Dataset) (*config.RunSpec, RunOptions) {
	spec := withPrototypes(t, "kind: idx", "kind: idx, public: true", "domain: tiny, ", "", "nominal_size: 60", "nominal_size: 300",
		"batch: 16, steps: 4", "batch: 300, steps: 1", "images: 9", "images: 120",
		"adapter:", "teacher: {epsilon: 7, steps: 4, public_images: if-alike, least_likeness: 0.8}\nadapter:")
	spec.Base = baseWith(t, public)
	opts := RunOptions{Out: filepath.Join(t.TempDir(), "run"), Data: t.TempDir(), State: t.TempDir(), TestSeed: new(uint64(1))}
	must(t, dataset.WriteIdx(opts.Data, dataset.Train, barred(t, 300, 2)))
	must(t, dataset.WriteIdx(opts.Data, dataset.Test, barred(t, 30, 3)))
	return spec, opts
}

// The rule hands out public images that are like the private ones, with their credit, and no
// others. Either way the teacher is the same, and 'sample' gives the run's own file.
func TestATeacherChoosesPublicImagesIfAlike(t *testing.T) {
	testtier.Need(t, "whole runs of a superseded method")
	t.Parallel()
	var teachers [][]byte
	for public, credit := range map[*dataset.Memory]*results.PublicImages{
		barred(t, 45, 4):     {Images: 120, Unchanged: 45, Classes: []string{"a", "b", "c"}, Source: "<drawn>", Licence: "CC0"},
		tinyImages(t, 45, 4): nil,
	} {
		spec, opts := taught(t, public)
		report, err := Run(t.Context(), spec, opts, nil)
		must(t, err)
		if !reflect.DeepEqual(report.PublicImages, credit) || *report.Teacher.Accuracy < 0.9 || report.Teacher.HardAccuracy == nil {
			t.Fatalf("credit %+v by the rule %+v of a teacher that is right in %v", report.PublicImages, report.Teacher.Rule, *report.Teacher.Accuracy)
		}
		if said := bytes.Contains(fileOf(t, opts.Out, "share", results.PageFile), []byte("Source: &lt;drawn&gt;. Licence: CC0.")); said != (credit != nil) {
			t.Errorf("the page credits public images: %v", said)
		}
		//lint:ignore SA1019 released configs need it
		teachers = append(teachers, fileOf(t, opts.Out, "share", sampling.TeacherFile))

		files, out := sampling.SharedFiles{Run: opts.Out}, t.TempDir()
		again, err := sampling.Sample(t.Context(), sampling.SampleOptions{Files: files, Out: out, Formats: []string{sampling.FormatNPZ}}, nil)
		must(t, err)
		own := fileOf(t, opts.Out, "share", "samples.npz")
		if !bytes.Equal(fileOf(t, out, "samples.npz"), own) || !bytes.Contains(own, []byte("probabilities.npy")) || !reflect.DeepEqual(again.PublicImages, credit) {
			t.Error("'sample' gives other images, labels or credit than the run")
		}
		if credit != nil {
			holdChosen(t, files, public)
		}
	}
	if !bytes.Equal(teachers[0], teachers[1]) {
		t.Error("what is released depends on the public images")
	}
}

// holdChosen: each public image comes once as it is, in its class, however the classes take turns,
// and none comes of another base.
func holdChosen(t *testing.T, files sampling.SharedFiles, public dataset.Dataset) {
	g, err := sampling.Open(files)
	must(t, err)
	g.Turn = []int{2, 0, 2, 1}
	images, err := g.Sample(t.Context(), 120)
	must(t, err)
	classes := map[string][]int{}
	for i := range images.Len() {
		classes[string(images.Image(i))] = append(classes[string(images.Image(i))], images.Label(i))
	}
	for i := range public.Len() {
		if got := classes[string(public.Image(i))]; !slices.Equal(got, []int{public.Label(i)}) || len(classes) <= 2*public.Len() {
			t.Fatalf("public image %d comes in the classes %v, among %d different images", i, got, len(classes))
		}
	}
	files.Base = baseWith(t, barred(t, 45, 5))
	if _, err := sampling.Open(files); err == nil || !strings.Contains(err.Error(), "give that run's base with --base") {
		t.Errorf("with other public images: %v", err)
	}
}

// inTheTeacher stops a run after two steps of that phase.
type inTheTeacher struct {
	watch.Quiet
	stop func()
}

func (o inTheTeacher) Progress(p watch.Progress) {
	if p.Stage == phaseTeacher && p.Done == 2 {
		o.stop()
	}
}

func TestATeacherGoesOnWithOtherWorkers(t *testing.T) {
	testtier.Need(t, "whole runs of a superseded method")
	t.Parallel()
	spec, opts := taught(t, barred(t, 45, 4))
	spec.Evaluate.Classifiers = nil
	_, err := Run(t.Context(), spec, opts, nil)
	must(t, err)
	want := fileOf(t, opts.Out, "share", "samples.npz")

	opts.Out = filepath.Join(t.TempDir(), "run")
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	if _, err := Run(ctx, spec, opts, inTheTeacher{stop: stop}); err == nil {
		t.Fatal("the run was not stopped")
	}
	spec.Workers.Count = 1
	_, err = Run(t.Context(), spec, opts, nil)
	must(t, err)
	if !bytes.Equal(fileOf(t, opts.Out, "share", "samples.npz"), want) {
		t.Error("other images or labels come of it")
	}
}

func TestATeacherIsChargedLikeAnyPhase(t *testing.T) {
	t.Parallel()
	spec, opts := taught(t, barred(t, 45, 4))
	opts.TestSeed, spec.Evaluate.Baselines = nil, false
	report, err := Run(t.Context(), spec, opts, nil)
	must(t, err)
	s, err := results.ReadStatement(filepath.Join(opts.Out, "share"))
	must(t, err)
	if alone := *report.Teacher.EpsilonAlone; alone < 4 || alone > 7 || s.EpsilonSpent <= alone || s.EpsilonGranted > spec.Privacy.Epsilon {
		t.Errorf("the teacher costs %v, the run %v of %v", alone, s.EpsilonSpent, s.EpsilonGranted)
	}
	if !bytes.Contains(fileOf(t, opts.Out, "share", "PRIVACY.md"), []byte(phaseTeacher)) {
		t.Error("the statement does not name the phase")
	}
	if report.ClassifierAccuracy == nil || report.RealAccuracy != nil {
		t.Error("without baselines, the run's own classifier is to be trained and no other")
	}
}

func TestTeachersAreRefusedBeforeAnyCharge(t *testing.T) {
	t.Parallel()
	public := barred(t, 45, 4)
	for want, spoil := range map[string]func(*config.RunSpec, RunOptions){
		"the section teacher alone costs 9": func(s *config.RunSpec, _ RunOptions) { s.Teacher.Epsilon = 9 },
		"brings no public images":           func(s *config.RunSpec, _ RunOptions) { s.Base = tinyBase(t, true) },
		"the shipped one is for grey images": func(s *config.RunSpec, _ RunOptions) {
			s.Base = t.TempDir()
			must(t, untrained(t, fmt.Sprintf(tinyPretrainConfig, true), channeledImages(t, 3, 30, 1)).Save(s.Base))
		},
		"hold some of this run's private ones": func(s *config.RunSpec, _ RunOptions) {
			mixed := barred(t, 45, 4)
			copy(mixed.Image(7), barred(t, 300, 2).Image(299))
			s.Base = baseWith(t, mixed)
		},
		"belong to a private data domain": func(_ *config.RunSpec, o RunOptions) {
			store, err := tags.Open(o.State, 0)
			must(t, err)
			known, err := dataset.Tags(store.Key(), first(public, 1))
			must(t, err)
			must(t, store.Prepare([16]byte{}, known))
			must(t, store.Confirm([16]byte{}))
		},
	} {
		spec, opts := taught(t, public)
		spoil(spec, opts)
		if _, err := Run(t.Context(), spec, opts, nil); err == nil || !strings.Contains(err.Error(), want) || disk.Exists(opts.Out, identityFile) {
			t.Errorf("want %q before the run is admitted, got %v", want, err)
		}
	}
}

func TestPublicImagesCanBeInspected(t *testing.T) {
	_, _, err := inspect.Path(filepath.Join(baseWith(t, barred(t, 3, 4)), pretrained.ImagesFile))
	must(t, err)
}

func TestATeacherIsForecast(t *testing.T) {
	spec, _ := taught(t, barred(t, 45, 4))
	spec.Teacher.Epsilon = 1
	f, err := forecast.New(t.Context(), spec, forecast.Options{Epsilons: []float64{1, 8.2}, Measure: 1, State: t.TempDir()})
	must(t, err)
	for _, want := range []string{"teacher: ε 1 by itself", "the section teacher alone costs 1", "hardly stands clear of the teacher's noise", "class means is at least 0.8"} {
		if !strings.Contains(f.Text(), want) {
			t.Errorf("no %q in\n%s", want, f.Text())
		}
	}
	if h := f.Rows[1].Hours; !(h.Teacher > 0 && h.Total > h.Teacher) {
		t.Errorf("hours %+v", h)
	}
}
