package runner

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/run/evaluate/retrain"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/admission"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/sampling"
)

// stoppingLearner calls applied after each step.
type stoppingLearner struct {
	coordinator.Learner
	applied func()
}

func (l stoppingLearner) Apply(step uint64, noised []int32) error {
	defer l.applied()
	return l.Learner.Apply(step, noised)
}

// closeAfter stops a run after so many steps of all its phases, closes it, and returns what the ledger has of it.
func closeAfter(t *testing.T, spec *config.RunSpec, o RunOptions, steps int) ledger.RunView {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	left := steps
	o.intercept = func(_ plan.Mechanism, l coordinator.Learner) coordinator.Learner {
		return stoppingLearner{l, func() {
			if left--; left == 0 {
				stop()
			}
		}}
	}
	if steps == 0 {
		o.Spent = func(ledger.View) { stop() }
	}
	if _, err := Run(ctx, spec, o, nil); !errors.Is(err, context.Canceled) {
		t.Fatalf("the run ends with %v", err)
	}
	must(t, statedir.CloseRun(o.State, admission.SiteLedger(o.State).Runs[0].Admit.Run.String()))
	return admission.SiteLedger(o.State).Runs[0]
}

// The base is untrained, so all that the images know of their classes comes from the released steps. A
// class has over 100 times the noise's deviation.
func TestARunThatIsClosedAtAnyStepGivesAModel(t *testing.T) {
	t.Parallel()
	small := func(t *testing.T) *config.RunSpec {
		spec, _ := guided(t, 1, 16)
		spec.Data.Public = false
		spec.Privacy.Domain = "tiny"
		spec.Score = &config.Score{HeldOut: 0.1, Epsilon: 1, Parallel: true}
		spec.Finetune.Batch = 64
		spec.Finetune.Steps = 2
		spec.Sample.Images = 12
		spec.Evaluate.Epochs = 1
		return spec
	}
	resolved, err := runplan.Resolve(small(t))
	must(t, err)
	all := 0
	for _, m := range resolved.Mechanisms {
		all += m.Steps
	}
	for steps := 1; steps < all; steps++ {
		t.Run(fmt.Sprint(steps), func(t *testing.T) {
			if steps != midMixture {
				testtier.Need(t, "a run for every step")
			}
			spec, private := small(t), barred(t, 900, 2)
			o := onPrivate(t, private)
			closed := closeAfter(t, spec, o, steps)
			must(t, os.RemoveAll(o.Data))
			report, err := Run(t.Context(), spec, o, nil)
			must(t, err)
			after := admission.SiteLedger(o.State).Runs[0]
			if after.Published = nil; !reflect.DeepEqual(after, closed) {
				t.Errorf("the ledger had %+v of the run, and now has %+v", closed, after)
			}
			share := filepath.Join(o.Out, "share")
			_, err = privacy.Verify(filepath.Join(share, "privacy.json"), "")
			must(t, err)
			if len(report.EndedShort) == 0 || !bytes.Contains(fileOf(t, share, "PRIVACY.md"), []byte("the run was closed")) {
				t.Errorf("report or statement do not say that the run was closed:\n%s", report.Summary(o.Out))
			}

			guide := closed.Phases[1]
			if has := disk.Exists(share, "guide.safetensors"); has && guide.Commits < 2 || !has && !guide.Short() {
				t.Errorf("after %d steps of the guide, the model has it: %v", guide.Commits, has)
			}
			more := sampling.SampleOptions{
				Files: sampling.SharedFiles{Run: o.Out}, Out: t.TempDir(), Own: true, Formats: []string{sampling.FormatNPZ},
			}
			_, err = sampling.Sample(t.Context(), more, nil)
			must(t, err)
			if !bytes.Equal(fileOf(t, more.Out, results.ArchiveFile), fileOf(t, share, results.ArchiveFile)) {
				t.Error("'sample' gives other images than the run")
			}
			synthetic, err := retrain.OpenSamples(share, private.Classes())
			must(t, err)
			accuracy := classifier.Accuracy(private, classifier.FitCentroids(synthetic, 3).Predict(private))
			if steps >= meansKnown && accuracy < 0.9 {
				t.Errorf("the class means of its images classify %.2f of the real ones", accuracy)
			}
		})
	}
}

const (
	meansKnown = 2  // the step of the mixture that first releases the classes' means
	midMixture = 12 // a step of its k-means, which sets these means aside
)

func TestARunThatIsClosedBeforeItsFirstStepSaysSo(t *testing.T) {
	t.Parallel()
	spec, o := tinySpec(t, "batch: 16", everyone), onPrivate(t, tinyImages(t, 60, 2))
	closeAfter(t, spec, o, 0)
	if _, err := Run(t.Context(), spec, o, nil); err == nil || !strings.Contains(err.Error(), "there is no model") {
		t.Error(err)
	}
}

func TestOnlyAClosedRunIsFinishedBeforeItSamples(t *testing.T) {
	t.Parallel()
	spec, o := tinySpec(t, "batch: 16", everyone), onPrivate(t, tinyImages(t, 60, 2))
	runUntil(t, 1, o)
	o.Finish = func() bool { return true }
	id := admission.SiteLedger(o.State).Runs[0].Admit.Run.String()
	if _, err := Run(t.Context(), spec, o, nil); err == nil || !strings.Contains(err.Error(), "dploda ledger close "+id) {
		t.Fatal(err)
	}
	must(t, statedir.CloseRun(o.State, id))
	report, err := Run(t.Context(), spec, o, nil)
	must(t, err)
	if report.Steps >= spec.Finetune.Steps || report.StepsPlanned != spec.Finetune.Steps {
		t.Error(report.Summary(o.Out))
	}
}

// With an unusable guide, a run of masks and labels has neither the guide nor the masks.
func TestAClosedRunLeavesOutTheRegionsThatItNeverLearned(t *testing.T) {
	testtier.Need(t, "a run with an encoder")
	t.Parallel()
	spec := initSpec(t, withEverything)
	spec.Sample.Images = 8
	o := RunOptions{Out: t.TempDir(), State: t.TempDir()}
	closeAfter(t, spec, o, 1)
	report, err := Run(t.Context(), spec, o, nil)
	must(t, err)
	if report.Segmentation != nil || report.Phases["regions"] != nil || report.Phases["guide"] != nil {
		t.Error(report.Summary(o.Out))
	}
}
