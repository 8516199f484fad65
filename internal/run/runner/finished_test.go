package runner

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/evaluate/exact"
	"github.com/dploda/dploda/internal/run/evaluate/retrain"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/sampling"
)

// stopAtSampling interrupts a run once it draws images.
type stopAtSampling struct {
	watch.Quiet
	stop func()
}

func (s stopAtSampling) Stage(name string) {
	if strings.HasPrefix(name, "sample ") {
		s.stop()
	}
}

// One epoch is two steps here, which teach a classifier nothing.
func TestWhatTheOwnerGetsOfAShortRun(t *testing.T) {
	t.Parallel()
	spec, _ := fromMixture(t, 0)
	spec.Data.Public, spec.Privacy.Domain, spec.Score = false, "tiny", &config.Score{HeldOut: 0.3, Epsilon: 2}
	spec.Sample.Images, spec.Evaluate.Epochs, spec.Evaluate.Batch, spec.Evaluate.LearningRate = 120, 1, 64, 2e-4
	real := barred(t, 900, 2)
	o := onPrivate(t, real)
	ctx, stop := context.WithCancel(t.Context())
	if _, err := Run(ctx, spec, o, stopAtSampling{stop: stop}); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	report, err := Run(t.Context(), spec, o, nil)
	must(t, err)
	share := filepath.Join(o.Out, "share")
	shared := filesUnder(t, share)

	t.Run("a classifier that fits", func(t *testing.T) {
		if c := report.Classifiers[0]; c.Underfits() || c.Epochs == 1 || *report.Score.Accuracy < 0.9 {
			t.Errorf("%+v\n%s", c, report.Summary(o.Out))
		}
	})
	t.Run("a report", func(t *testing.T) {
		page := string(shared[results.PageFile])
		_, rest, _ := strings.Cut(page, "</section>")
		pictures, rest, _ := strings.Cut(rest, "<h2")
		if n := strings.Count(pictures, "<img"); n != 3*36 || strings.Contains(page, "Side by side") {
			t.Errorf("%d images follow the first page", n)
		}
		for _, want := range []string{"one image, not one person", "a false-positive rate of 1 %"} {
			if !strings.Contains(rest, want) {
				t.Errorf("the page lacks %q", want)
			}
		}
		if strings.Contains(rest, "interruption") || strings.Contains(rest, "time of the stage") {
			t.Error("the page shows that the run was stopped, as a withdrawal needs")
		}
	})
	more := filepath.Join(t.TempDir(), "more")
	t.Run("another classifier", func(t *testing.T) {
		opts := retrain.Options{Files: sampling.SharedFiles{Run: share, Base: spec.Base}, Out: more, Images: new(200), Epochs: 3}
		retrained, err := retrain.Run(t.Context(), opts, watch.Quiet{})
		must(t, err)
		o := finishedIn(o)
		o.Classifier = retrained.File
		measured, err := exact.Measure(t.Context(), spec, o, nil)
		must(t, err)
		if retrained.TrainedImages != 180 || retrained.Epochs < 3 || retrained.Underfits() || measured.BalancedAccuracy < 0.9 {
			t.Error(retrained.Summary(), measured.Text())
		}
		o.Classifier = filepath.Join(more, "absent")
		if _, err := exact.Measure(t.Context(), spec, o, nil); err == nil {
			t.Error("a classifier that is not there is measured")
		}
	})
	t.Run("copies", func(t *testing.T) {
		found, err := exact.FindNearest(t.Context(), spec, finishedIn(o), "", nil)
		must(t, err)
		if len(found.Suspects) > 0 || found.SyntheticImages != 120 || found.NearerToTraining == nil {
			t.Error(found.Text())
		}
		training, heldOut := preparedRun(t, spec, real).Split(real, dataset.EachImage(real.Len()))
		planted, folder := barred(t, 30, 5), t.TempDir()
		copy(planted.Image(7), real.Image(int(training.Images(11)[0])))
		copy(planted.Image(8), real.Image(int(heldOut.Images(0)[0])))
		must(t, images.WriteNPZ(filepath.Join(folder, results.ArchiveFile), planted))
		found, err = exact.FindNearest(t.Context(), spec, finishedIn(o), folder, nil)
		must(t, err)
		info, err := os.Stat(filepath.Join(o.Out, "private", "nearest.html"))
		must(t, err)
		if !slices.Equal(found.Suspects, []int{7}) || found.Distances[2].Suspected != 1 || info.Mode().Perm() != 0o600 {
			t.Errorf("%+v in a file of mode %v", found.Comparison, info.Mode())
		}
	})
	if names := differing(shared, filesUnder(t, share)); len(names) > 0 {
		t.Errorf("%v changed in share/", names)
	}
}

// finishedIn names the run that Run has carried out with these options.
func finishedIn(o RunOptions) exact.Options {
	return exact.Options{Out: o.Out, State: o.State, Data: o.Data}
}
