package runner

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/command/audit/specimen"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// forecastOf is of a config, without measuring.
func forecastOf(t *testing.T, spec *config.RunSpec, epsilons ...float64) *forecast.Forecast {
	t.Helper()
	f, err := forecast.New(context.Background(), spec, forecast.Options{Epsilons: epsilons, State: "nowhere"})
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// A forecast is the same whatever lies in the data folder: nothing, or files that
// cannot be read as images.
func TestForecastOpensNoPrivateFile(t *testing.T) {
	folder := t.TempDir()
	spec := tinySpec(t, "batch: 16", everyone)
	var texts []string
	for _, path := range []string{filepath.Join(folder, "missing"), folder} {
		spec.Data.Folder, spec.Data.Units = path, "units.csv"
		texts = append(texts, forecastOf(t, spec, 8).Text())
		for _, name := range []string{"train-images-idx3-ubyte", "train-labels-idx1-ubyte", "units.csv"} {
			if err := os.WriteFile(filepath.Join(folder, name), []byte("no images"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	if texts[0] != texts[1] {
		t.Errorf("the forecast depends on the data folder:\n%s\n%s", texts[0], texts[1])
	}
}

// counter adds up what a run reports.
type counter struct {
	watch.Quiet
	sampled, classified int
	notes               []string
}

func (c *counter) Note(text string) { c.notes = append(c.notes, text) }

func (c *counter) Progress(p watch.Progress) {
	if p.Done == p.Total {
		switch p.Stage {
		case "sample":
			c.sampled += p.Total
		case "classifier":
			c.classified += p.Total
		}
	}
}

// A run samples and classifies as many images as workload says. Its 64 images teach
// nothing under this noise, which it says before it spends the budget.
func TestWorkloadIsThatOfARun(t *testing.T) {
	testtier.Need(t, "trains all classifiers of a report")
	spec, err := config.ParseRun("small.yaml", []byte(`
name: small
data: {kind: drawn-private, public: true, train_images: 64, test_images: 20, nominal_size: 64}
finetune: {batch: 64, steps: 1}
sample: {images: 32, steps: 1}
evaluate: {classifiers: [cnn, wrn-16-4], epochs: 2, batch: 16, hold_out: 0.5}
workers: {threads: 1}
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	r, err := runplan.Load(spec, spec.Base)
	if err != nil {
		t.Fatal(err)
	}
	c := &counter{}
	if _, err := Run(context.Background(), spec, RunOptions{Out: filepath.Join(t.TempDir(), "run"), Demo: true}, c); err != nil {
		t.Fatal(err)
	}
	if warning := fmt.Sprintf(forecast.Hopeless, spec.Privacy.Epsilon); !slices.Contains(c.notes, warning) {
		t.Errorf("the run does not warn: %q", c.notes)
	}
	if w := forecast.WorkloadOf(r); w.Sample != c.sampled || w.Classifiers["cnn"]+w.Classifiers["wrn-16-4"] != 16*c.classified || w.Finetune != 64 {
		t.Errorf("the workload is %+v, the run sampled %d and took %d steps of 16 in classifiers", w, c.sampled, c.classified)
	}
}

// The demo's settings are worth their budget, a hundredth of its ε is not.
func TestHopelessConfigsAreCalledSo(t *testing.T) {
	t.Parallel()
	spec, err := specimen.Spec()
	if err != nil {
		t.Fatal(err)
	}
	for _, epsilon := range []float64{spec.Privacy.Epsilon, 0.1} {
		own := *spec
		own.Privacy.Epsilon = epsilon
		p, err := forecast.DryRun(&own, t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		if got, want := slices.Contains(p.Notes, fmt.Sprintf(forecast.Hopeless, epsilon)), epsilon < 1; got != want {
			t.Errorf("ε %g: the notes are %q", epsilon, p.Notes)
		}
	}
}

// The rates of a config are measured through the run's own code, on any network.
func TestMeasureRates(t *testing.T) {
	r := tinyRun(t, "batch: 16", everyone).Plan
	rates, err := forecast.Measure(context.Background(), r, 200*time.Millisecond)
	if err != nil {
		t.Fatal(err)
	}
	if rates.Finetune <= 0 || rates.Sample <= 0 || rates.FinetuneThreads != 2 || rates.Cores != runtime.NumCPU() {
		t.Errorf("got %+v", rates)
	}
	if len(rates.Classifiers) != 1 || rates.Classifiers["cnn"] <= 0 || rates.Alone().Classifiers["cnn"] <= 0 {
		t.Errorf("the classifiers' rates are %v, alone %v", rates.Classifiers, rates.Alone().Classifiers)
	}
	if rates.Alone().Finetune < rates.Finetune*0.99 {
		t.Errorf("alone the machine is slower: %v and %v a second", rates.Alone().Finetune, rates.Finetune)
	}
}
