package demo

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/dploda/dploda/internal/command/audit/specimen"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runner"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/draft"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/pipeline/sampling"
)

// TestDemoIsARealTask runs the whole demo and holds what makes it worth
// showing: the task is not solved by class means or by public images, and the
// synthetic images train a classifier nearly as real ones do.
func TestDemoIsARealTask(t *testing.T) {
	testtier.Need(t, "the whole demo takes minutes")
	spec, err := Spec()
	if err != nil {
		t.Fatal(err)
	}
	out := filepath.Join(t.TempDir(), "demo")
	report, err := runner.Run(context.Background(), spec, runner.RunOptions{Out: out, Demo: true}, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("\n%s", report.Summary(out))
	ours, real := *report.ClassifierAccuracy, *report.RealAccuracy
	if ours < 0.8*real {
		t.Errorf("classifier accuracy %.3f, less than 0.8 of the %.3f that real images reach", ours, real)
	}
	if public := *report.PublicOnlyAccuracy; public > ours-0.15 {
		t.Errorf("public images alone reach %.3f, ours %.3f: the private data would hardly matter", public, ours)
	}
	if centroid := *report.NearestCentroidAccuracy; centroid >= 0.85 {
		t.Errorf("class means of real images reach %.3f: the task is too easy", centroid)
	}
	if spent := *report.EpsilonSpent; spent <= 0 || spent > report.EpsilonBudget {
		t.Errorf("ε %.4f of %g", spent, report.EpsilonBudget)
	}
	for _, name := range []string{"model_index.json", "pipeline.py", "samples.png", "samples.npz", "images", sampling.AdapterFile, sampling.MixtureFile, "guide.safetensors", "privacy.json", "PRIVACY.md", "report.json"} {
		if _, err := os.Stat(filepath.Join(out, "share", name)); err != nil {
			t.Error(err)
		}
	}
}

func TestTheDemoIsWhatInitWrites(t *testing.T) {
	t.Parallel()
	demo, err := Spec()
	must(t, err)
	r, err := runplan.Load(demo, demo.Base)
	must(t, err)
	recommended, err := Spec()
	must(t, err)
	must(t, draft.Recommend(recommended, r.Base))
	if demo.Hash() != recommended.Hash() {
		t.Errorf("the demo is\n%s\nand init would write\n%s", demo.Resolved(), recommended.Resolved())
	}
}

func TestADemoOfAnEarlierVersionStaysTheSameRun(t *testing.T) {
	t.Parallel()
	unguided, err := config.LoadRun("testdata/demo-unguided.yaml")
	must(t, err)
	format4, err := config.LoadRun("testdata/demo-format4.yaml")
	must(t, err)
	unrefined, err := Spec()
	must(t, err)
	unrefined.Sample.RefineNoise, unrefined.Sample.SteerAgain = 0, false
	kept := map[*config.RunSpec]bool{unguided: true, format4: true, unrefined: true}
	for _, c := range []struct {
		trained, sampled int
		kept             bool
	}{{72, 6, true}, {85, 12, true}, {85, 6, true}, {85, 7, false}, {80, 6, false}} {
		begun, err := specimen.Spec()
		must(t, err)
		begun.Prototypes = &config.Prototypes{Clusters: 6, Rounds: 4, NoiseMultiplier: 10, Size: 14}
		begun.Finetune.Steps, begun.Sample.Steps = c.trained, c.sampled
		if c.sampled == 12 {
			begun.Evaluate.Epochs, begun.Evaluate.Batch, begun.Evaluate.LearningRate = 9, 64, 1e-3
		}
		kept[begun] = c.kept
	}
	for begun, want := range kept {
		folder := t.TempDir()
		must(t, os.WriteFile(filepath.Join(folder, "config.yaml"), begun.Resolved(), 0o600))
		if spec, err := SpecIn(folder); err != nil || (spec.Hash() == begun.Hash()) != want {
			t.Errorf("error %v, or kept is not %t for %s, of %d and %d steps", err, want, begun.Hash(), begun.Finetune.Steps, begun.Sample.Steps)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
