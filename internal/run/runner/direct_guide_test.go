package runner

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/evaluate/exact"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
)

func directGuideSpec(t *testing.T, changes ...string) *config.RunSpec {
	return directSpec(t, append(changes, "shift: 0.02", "kind: guide", ", copies: 2, ema: 0.5", "")...)
}

// Test mode fixes the noise.
func TestADirectGuideLearnsAlikeOnAnyWorkers(t *testing.T) {
	t.Parallel()
	var made [2]string
	for i, workers := range []string{"count: 3, threads: 1", "count: 1, threads: 2"} {
		spec := directGuideSpec(t, "count: 4, threads: 1", workers)
		o := RunOptions{Out: t.TempDir(), State: t.TempDir(), Data: barredFolder(t), TestSeed: new(uint64(1))}
		report, err := Run(t.Context(), spec, o, nil)
		must(t, err)
		measured, err := exact.Measure(t.Context(), spec, finishedIn(o), nil)
		must(t, err)
		if !report.Direct || measured.Right < 0.9 || measured.Right != *report.ClassifierAccuracy || *report.Score.Accuracy < 0.9 {
			t.Errorf("the accuracy is %v, in the report %v, by the score %v", measured.Right, *report.ClassifierAccuracy, *report.Score.Accuracy)
		}
		file := string(fileOf(t, o.Out, "share", results.ClassifierFile))
		if made[i] = fmt.Sprint(report.Score.Right, file); !strings.Contains(file, `"dploda.test_mode":"true"`) || !strings.Contains(file, `[\"a\",\"b\",\"c\"]`) {
			t.Error("the file does not tell its classes, or that it is not private")
		}
	}
	if made[0] != made[1] {
		t.Error("workers change the classifier or its score")
	}
}

func TestADirectGuideGetsWhatTheScoreLeaves(t *testing.T) {
	t.Parallel()
	spec := directGuideSpec(t, "public: true", "skip_checks: [noise]", "{epsilon: 8}", "{epsilon: 8, domain: tiny}", "count: 4", "count: 1")
	o := RunOptions{Out: t.TempDir(), State: registered(t, 8, 1e-5), Data: barredFolder(t)}
	f, err := forecast.New(t.Context(), spec, forecast.Options{Epsilons: []float64{8}, Measure: 40 * time.Millisecond, State: o.State})
	must(t, err)
	if row := f.Rows[0]; !f.Direct || !(row.Hours.Total > 0) || row.MemoryBytes == 0 {
		t.Error(f.Text())
	}
	report, err := Run(t.Context(), spec, o, nil)
	must(t, err)
	if report.ClassifierAccuracy != nil || strings.Contains(report.Settings, "learning_rate") {
		t.Errorf("the report has an exact accuracy, or settings that were not used: %+v", report)
	}
	_, err = privacy.Verify(filepath.Join(o.Out, "share", results.StatementFile), "")
	must(t, err)
	s, err := results.ReadStatement(filepath.Join(o.Out, "share"))
	must(t, err)
	if !s.Direct() || len(s.Mechanisms) != 2 || s.EpsilonGranted < 7.9 || s.EpsilonGranted > 8 {
		t.Errorf("%+v", s)
	}
}

func TestADirectGuideRefusesKeysWithoutEffect(t *testing.T) {
	for key, change := range map[string]func(*config.RunSpec){
		"direct.mirror":   func(s *config.RunSpec) { s.Direct.Mirror = true },
		"finetune.copies": func(s *config.RunSpec) { s.Finetune.Copies = 2 },
		"finetune.steps":  func(s *config.RunSpec) { s.Finetune.Steps = 2 },
	} {
		spec := directGuideSpec(t)
		change(spec)
		if err := spec.Validate(); err == nil || !strings.Contains(err.Error(), key) {
			t.Errorf("%s: %v", key, err)
		}
	}
}

// classifyIdx prints the example's accuracy on the test images of a folder.
const classifyIdx = `
import gzip, pathlib, sys, numpy, load_classifier
def read(name, header):
    path = next(pathlib.Path(sys.argv[2]).glob(f"t10k-{name}*"))
    return numpy.frombuffer((gzip.open if path.suffix == ".gz" else open)(path, "rb").read()[header:], "uint8")
numpy.savez(sys.argv[2] + "/test.npz", read("images", 16).reshape(-1, 8, 8, 1), read("labels", 8))
sys.argv[2] += "/test.npz"
load_classifier.main()
`

func TestPyTorchLoadsADirectGuide(t *testing.T) {
	python := pythonWithDiffusers(t)
	o := RunOptions{Out: t.TempDir(), State: t.TempDir(), Data: barredFolder(t), TestSeed: new(uint64(1))}
	report, err := Run(t.Context(), directGuideSpec(t, "count: 4", "count: 1"), o, nil)
	must(t, err)
	cmd := exec.Command(python, "-c", classifyIdx, filepath.Join(o.Out, "share", results.ClassifierFile), o.Data)
	cmd.Dir = filepath.Join("..", "..", "..", "examples", "python")
	output, err := cmd.CombinedOutput()
	if want := fmt.Sprintf("accuracy %.4f", *report.ClassifierAccuracy); err != nil || !strings.Contains(string(output), want) {
		t.Errorf("%v: %s, want %s", err, output, want)
	}
}
