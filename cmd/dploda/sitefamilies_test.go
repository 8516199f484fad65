package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/inputs/drawn"
	"github.com/dploda/dploda/internal/testkit/familytest"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// familyRun writes the config of a short run on an untrained base of a family, and its images.
func familyRun(t *testing.T, family string) (config, base string) {
	base, channels, image := familytest.StableDiffusion(t), "rgb", "[3, 8, 8]"
	if family != "StableDiffusion" {
		base, channels, image = t.TempDir(), "grey", "[1, 8, 8]"
		if err := familytest.Untrained(t, family).Save(base); err != nil {
			t.Fatal(err)
		}
	}
	data, images := t.TempDir(), drawn.Parts(1, 48, drawn.Format{Side: 32})
	config = filepath.Join(t.TempDir(), "run.yaml")
	text := fmt.Appendf(nil, `
name: %s
data: {kind: idx, folder: %s, public: true, class_names: [a, b, c, d, e, f], nominal_size: 48, transform: {channels: %s, resize: [8, 8]}}
base: %s
image: %s
mixture: {format: 3, share: 0.2, components: 1}
adapter: {rank: 1, targets: [conv, attention]}
finetune: {batch: 24, steps: 4}
sample: {images: 12, steps: 2, guidance: 1}
evaluate: {epochs: 1, batch: 16, baselines: false}
workers: {count: 1, threads: 1}
`, family, data, channels, base, image)
	if err := errors.Join(dataset.WriteIdx(data, dataset.Train, images), dataset.WriteIdx(data, dataset.Test, images), os.WriteFile(config, text, 0o644)); err != nil {
		t.Fatal(err)
	}
	return config, base
}

// TestSiteRunsOnTheFamilies: a cluster, whose workers fetch the base and embed any prompts, makes the model, the images,
// the further samples and the exported pipeline that one machine makes.
func TestSiteRunsOnTheFamilies(t *testing.T) {
	testtier.Need(t, "starts a cluster")
	t.Parallel()
	s := newSite(t, 1, 2, false)
	s.ready(1, 2)
	for _, family := range []string{"StableDiffusion", "ADM", "MONAI"} {
		config, base := familyRun(t, family)
		local, fetched := t.TempDir(), t.TempDir()
		for out, command := range map[string]func(...string) *process{local: func(args ...string) *process { return start(t, args...) }, fetched: s.startCommand} {
			train, model := []string{"run"}, []string{"--run", filepath.Join(out, "run", "share"), "--base", base}
			if out == fetched {
				train = []string{"submit", "--wait"}
			}
			succeeds := func(p *process) {
				t.Helper()
				if code := p.wait(); code != 0 {
					t.Fatalf("%s: exit code %d\n%s", family, code, p.stderr.String())
				}
			}
			succeeds(command(append(train, config, "--test-seed", "1", "--out", filepath.Join(out, "run"))...))
			succeeds(command(append([]string{"sample", "--n", "20", "--seed", "2", "--out", filepath.Join(out, "more")}, model...)...))
			succeeds(start(t, append([]string{"export", "--format", "diffusers", "--out", filepath.Join(out, "pipeline")}, model...)...))
		}
		names := []string{"run/share/adapter.safetensors", "run/share/mixture.safetensors", "run/share/samples.npz", "more/samples.npz", "pipeline/model_index.json"}
		for _, pattern := range []string{"pipeline/*.safetensors", "pipeline/*.py", "pipeline/*/*"} {
			found, _ := fs.Glob(os.DirFS(local), pattern)
			names = append(names, found...)
		}
		if !slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(name, "diffusion_pytorch_model.safetensors") }) {
			t.Errorf("%s: no network is among %q", family, names)
		}
		for _, name := range names {
			sameFile(t, filepath.Join(local, name), filepath.Join(fetched, name))
		}
	}
	s.end()
}
