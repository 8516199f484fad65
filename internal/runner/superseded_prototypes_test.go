package runner

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/method/superseded/prototypes"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/runplan"
	"github.com/dploda/dploda/internal/setup/forecast"
	"github.com/dploda/dploda/internal/storage/rundir"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/internal/watch"
	"github.com/dploda/dploda/pipeline/sampling"
)

// withPrototypes is tinySpec with them in the place of the mixture.
func withPrototypes(t *testing.T, changes ...string) *config.RunSpec {
	return tinySpec(t, append(changes, tinyMixture, "prototypes: {clusters: 2, rounds: 2, noise_multiplier: 20, size: 8}", "[0, 0.8]", "[0.2, 0.8]")...)
}

// TestPrototypesOfColourImages: a base of RGB images takes prototypes of three
// channels, and a run's shared files hold them and draw its own images.
func TestPrototypesOfColourImages(t *testing.T) {
	t.Parallel()
	base := untrained(t, fmt.Sprintf(tinyPretrainConfig, true), channeledImages(t, 3, 30, 1))
	if base.Config.InChannels != 6 || base.Config.OutChannels != 3 {
		t.Fatalf("the network has %d channels in and %d out", base.Config.InChannels, base.Config.OutChannels)
	}
	folder := filepath.Join(t.TempDir(), "base")
	must(t, base.Save(folder))

	spec := withPrototypes(t)
	spec.Base, spec.Finetune.EMA = folder, 0 // the average is the last weights
	resolved, err := runplan.Resolve(spec)
	must(t, err)
	run := &run{Plan: resolved, dev: choice.Current(), train: channeledImages(t, 3, 60, 2), obs: watch.Quiet{}}
	run.folder, err = rundir.Open(filepath.Join(t.TempDir(), "run"), "hash", nil)
	must(t, err)
	t.Cleanup(func() { run.folder.Close() })
	_, learners, err := run.Learners(false, phase.Coordinator{})
	must(t, err)
	centers, random := learners[0].(*prototypes.Learner).Centers, draws.New(draws.SeedKey(6, "prototypes")).Stream(0, 0, draws.Noise)
	if n := centers.Spec.Pixels(); n != 3*8*8 {
		t.Errorf("a prototype has %d pixels", n)
	}
	for i := range centers.Pixels {
		centers.Pixels[i] = float32(random.Float64())
	}
	centers.Round = 2
	must(t, run.save(t.Context(), learners))
	m, err := run.loadModel()
	if must(t, err); !slices.Equal(m.Chain[0].(prototypes.Link).Centers.Pixels, centers.Pixels) {
		t.Error("other prototypes come back")
	}
	const n = 6
	own, err := m.Sample(context.Background(), n)
	must(t, err)
	opts := tinyOptions(t, run.folder.Share(), run, n)
	_, err = sampling.Sample(context.Background(), opts, nil)
	must(t, err)
	without, err := run.generator(m.Adapter).Sample(t.Context(), 1)
	if must(t, err); bytes.Equal(without.Image(0), own.Image(0)) {
		t.Error("the prototypes change nothing")
	}
	for i := range n {
		if !bytes.Equal(readImage(t, opts.Out, run, i), own.Image(i)) {
			t.Errorf("image %d is not the run's", i)
		}
	}
}

func TestPrototypesAreRefused(t *testing.T) {
	t.Parallel()
	plain := tinyBase(t, false)
	for name, tc := range map[string]struct {
		change func(*config.RunSpec)
		want   string
	}{
		"no prototype channel": {func(s *config.RunSpec) { s.Base = plain }, "no prototype channel"},
		"another size":         {func(s *config.RunSpec) { s.Prototypes.Size = 14 }, "prototypes.size is 14"},
		"prototypes cost more": {func(s *config.RunSpec) { s.Prototypes.NoiseMultiplier = 0.1 }, "privacy.epsilon"},
		"a grid too coarse":    {func(s *config.RunSpec) { s.Data.NominalSize, s.Prototypes.NoiseMultiplier = 1e7, 1e6 }, "too coarse"},
	} {
		spec := withPrototypes(t)
		tc.change(spec)
		if _, err := runplan.Resolve(spec); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: error %v should say %q", name, err, tc.want)
		}
	}
}

// exampleSpec is examples/mnist.yaml with changed text.
func exampleSpec(t *testing.T, changes ...string) *config.RunSpec {
	t.Helper()
	content, err := os.ReadFile(filepath.Join("..", "..", "examples", "mnist.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	spec, err := config.ParseRun("mnist.yaml", []byte(strings.NewReplacer(changes...).Replace(string(content))), nil)
	if err != nil {
		t.Fatal(err)
	}
	return spec
}

// The recorded MNIST run is good; a few hundred images at ε 1 are warned of, and so
// is a batch whose noise drowns it.
func TestVerdictsOnKnownRuns(t *testing.T) {
	testtier.Need(t, "calibrates the noise of long runs")
	t.Parallel()
	for _, tc := range []struct {
		name    string
		spec    *config.RunSpec
		epsilon float64
		want    string
		advice  string
	}{
		{"mnist", exampleSpec(t), 10, forecast.Good, "small beside the signal"},
		{"300 images", exampleSpec(t, "60000", "300", "batch: 1024", "batch: 64", "noise_multiplier: 5", "noise_multiplier: 60"), 1, forecast.Noisy, "300 images are too few for ε 1, whatever batch and steps are"},
		{"small batch", exampleSpec(t, "batch: 1024", "batch: 64"), 3, forecast.Noisy, "larger finetune.batch"},
		{"less than the prototypes cost", exampleSpec(t), 0.5, forecast.Impossible, "raise prototypes.noise_multiplier, or raise privacy.epsilon"},
	} {
		row := forecastOf(t, tc.spec, tc.epsilon).Rows[0]
		if row.Noise.Least > row.Noise.Run {
			t.Errorf("%s: the least noise over a run is %v, but this one has %v", tc.name, row.Noise.Least, row.Noise.Run)
		}
		if row.Verdict != tc.want || !strings.Contains(row.Advice, tc.advice) {
			t.Errorf("%s: %s (%s), want %s (%s); noise %+v", tc.name, row.Verdict, row.Advice, tc.want, tc.advice, row.Noise)
		}
	}
}

const noPrototypes = "the base has a prototype channel, but the config no section prototypes: the channel stays empty; private class means would give better images for a part of the budget (docs/planning.md)"
