package runner

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/method/mixture/latent"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/testkit/pythontest"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/sampling"
)

// fromMixture is a run on grey images of 8x8 whose base is for colour ones of 16x16.
func fromMixture(t *testing.T, noise float64) (*config.RunSpec, RunOptions) {
	spec := tinySpec(t, "kind: idx", "kind: idx, public: true", "domain: tiny, ", "", "nominal_size: 60", "nominal_size: 900",
		tinyMixture, fmt.Sprintf("image: [1, 8, 8]\nmixture: {noise: %g}", noise),
		"kind: loda", "kind: lora", "batch: 16, steps: 4", "batch: 900, steps: 1", "[0, 0.8]", "[0, 0.5]", "images: 9", "images: 150",
		"epochs: 1", "epochs: 4, batch: 8, augment: false")
	colour, err := dataset.Transform{Channels: dataset.RGB, Resize: [2]int{16, 16}}.Apply(tinyImages(t, 3, 1))
	must(t, err)
	spec.Base = filepath.Join(t.TempDir(), "base")
	must(t, untrained(t, strings.Replace(fmt.Sprintf(tinyPretrainConfig, false), "sample_size: 8", "sample_size: 16", 1), colour).Save(spec.Base))
	opts := RunOptions{Out: filepath.Join(t.TempDir(), "run"), Data: t.TempDir(), State: t.TempDir()}
	must(t, dataset.WriteIdx(opts.Data, dataset.Train, barred(t, 900, 2)))
	must(t, dataset.WriteIdx(opts.Data, dataset.Test, barred(t, 60, 3)))
	return spec, opts
}

// guided gives such a run today's mixture and guide, with so many steps.
func guided(t *testing.T, noise float64, steps int) (*config.RunSpec, RunOptions) {
	spec, opts := fromMixture(t, noise)
	spec.Mixture.Format, spec.Mixture.Share, spec.Guide = config.Format, 0.4, &config.Guide{Format: config.Format, Share: 0.5, Steps: steps}
	spec.Adapter = tinySpec(t).Adapter
	return spec, opts
}

// The base is untrained, so all that the images know of their classes is the mixture's. The noise is
// real, and a class has over 100 times its deviation.
func TestImagesStartFromAMixtureThatIsCharged(t *testing.T) {
	testtier.Need(t, "whole runs")
	t.Parallel()
	for _, noise := range []float64{0, 1} {
		spec, opts := fromMixture(t, noise)
		report, err := Run(t.Context(), spec, opts, nil)
		must(t, err)
		m := report.Phases["mixture"]
		frozenBase := *m.Ablations[1].Accuracy
		if *report.ClassifierAccuracy < 0.9 || frozenBase < 0.9 {
			t.Errorf("noise %g: the accuracy is %v, and %v without adapters", noise, *report.ClassifierAccuracy, frozenBase)
		}
		s, err := results.ReadStatement(filepath.Join(opts.Out, "share"))
		must(t, err)
		if alone, share := *m.EpsilonAlone, spec.Mixture.Share*spec.Privacy.Epsilon; alone < 0.9*share || alone > share || s.EpsilonSpent <= alone || s.EpsilonGranted > spec.Privacy.Epsilon {
			t.Errorf("the mixture costs %v, the run %v of %v", alone, s.EpsilonSpent, s.EpsilonGranted)
		}

		files, out := sampling.SharedFiles{Run: opts.Out}, t.TempDir()
		again, err := sampling.Sample(t.Context(), sampling.SampleOptions{Files: files, Out: out, Own: true, Formats: []string{sampling.FormatNPZ}, Threads: 3}, nil)
		must(t, err)
		if !bytes.Equal(fileOf(t, out, "samples.npz"), fileOf(t, opts.Out, "share", "samples.npz")) || again.Shape != [3]int{1, 8, 8} {
			t.Errorf("'sample' gives other images than the run, of %v", again.Shape)
		}
		path := filepath.Join(opts.Out, "share", sampling.MixtureFile)
		must(t, os.WriteFile(path, fileOf(t, opts.Out, "share", sampling.AdapterFile), 0o600))
		if _, err := sampling.Open(files); err == nil || !strings.Contains(err.Error(), "mixture.safetensors is damaged, or another run's") {
			t.Errorf("with another file: %v", err)
		}
		must(t, os.Remove(path))
		if _, err := sampling.Open(files); err == nil || !strings.Contains(err.Error(), "mixture.safetensors is missing") {
			t.Errorf("without the file: %v", err)
		}
	}
}

func TestAMixtureOfLatents(t *testing.T) {
	t.Parallel()
	spec, opts, _ := latentRun(t)
	spec.Mixture, spec.Finetune.TimeRange, spec.Evaluate.Classifiers = config.DefaultMixture(), []float64{0, 0.5}, nil
	_, err := Run(t.Context(), spec, opts, nil)
	must(t, err)
	m, err := latent.Decode(fileOf(t, opts.Out, "share", sampling.MixtureFile))
	must(t, err)
	if want := [3]int{2, largeSide / 8, largeSide / 8}; m.Shape != want {
		t.Errorf("the mixture is of %v, want the latents' %v", m.Shape, want)
	}
}

// All units of a large set would leave each too coarse a grid.
func TestAMixtureOfMillionsTakesASample(t *testing.T) {
	t.Parallel()
	spec, _ := fromMixture(t, 1)
	spec.Data.NominalSize, spec.Privacy.Delta = 5_000_000, 1e-7
	r, err := runplan.Load(spec, spec.Base)
	must(t, err)
	m := r.Mechanisms[0]
	alone, err := r.Epsilon(m)
	if share := spec.Mixture.Share * spec.Privacy.Epsilon; err != nil || m.SampleRate() > 0.0201 || alone > share || alone < 0.95*share {
		t.Errorf("q is %v and ε %v of %v (%v)", m.SampleRate(), alone, share, err)
	}
}

// drawFromMixture compares the images of an exported pipeline with the run's own, by each pixel's
// mean in each class and by the deviation around it.
const drawFromMixture = `
import sys, numpy, torch
from diffusers import DiffusionPipeline
pipe = DiffusionPipeline.from_pretrained(sys.argv[1], trust_remote_code=True)
ours = numpy.load(sys.argv[2])["arr_0"].reshape(-1, 3, 8, 8, 1) / 255
theirs = pipe(batch_size=600, num_inference_steps=2, generator=torch.Generator().manual_seed(1), output_type="np").images.reshape(-1, 3, 8, 8, 1)
deviation = ours.std(0).mean()
assert abs(theirs.mean(0) - ours.mean(0)).mean() < 0.25 * deviation, f"the means differ by {abs(theirs.mean(0) - ours.mean(0)).mean() / deviation:.2f} deviations"
assert abs(theirs.std(0).mean() / deviation - 1) < 0.1, "the deviations differ"
`

func pythonWithDiffusers(t *testing.T) string {
	python := os.Getenv("DPLODA_PYTHON")
	if python == "" {
		t.Skip("set DPLODA_PYTHON to a Python with diffusers, torch and safetensors to run this test")
	}
	return python
}

func TestPyTorchStartsFromTheMixture(t *testing.T) {
	python := pythonWithDiffusers(t)
	spec, opts := fromMixture(t, 1)
	opts.TestSeed = new(uint64(1)) // so that the comparison of moments raises no false alarm
	_, err := Run(t.Context(), spec, opts, nil)
	must(t, err)
	drawInPyTorch(t, python, drawFromMixture, spec, opts)
}

// drawInPyTorch samples a finished run by its export, which a script judges, and by the example.
// The share must hold the same pipeline.
func drawInPyTorch(t *testing.T, python, script string, spec *config.RunSpec, opts RunOptions) {
	export := func(format string) string {
		out := filepath.Join(t.TempDir(), format)
		_, err := sampling.Export(t.Context(), sampling.ExportOptions{Files: sampling.SharedFiles{Run: opts.Out}, Format: format, Out: out}, nil)
		must(t, err)
		return out
	}
	share, example := filepath.Join(opts.Out, "share"), filepath.Join("..", "..", "..", "examples", "python", "sample.py")
	pipeline, shared := export(sampling.ExportDiffusers), filesUnder(t, share)
	for name, content := range filesUnder(t, pipeline) {
		if name != "README.md" && name != "SHA256SUMS" && !bytes.Equal(content, shared[name]) {
			t.Errorf("share/ has another %s than the export", name)
		}
	}
	output, err := pythontest.Run(t, python, ".",
		[]string{"-c", script, pipeline, filepath.Join(share, "samples.npz")},
		[]string{example, share, "--base", spec.Base, "--check", filepath.Join(export(sampling.ExportCheck), sampling.CheckFile)},
		[]string{example, share, "--base", spec.Base, "--out", filepath.Join(t.TempDir(), "images.npz")},
	)
	if err != nil {
		t.Errorf("%v: %s", err, output)
	}
}
