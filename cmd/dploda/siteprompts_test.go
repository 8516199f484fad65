package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/inputs/drawn"
	"github.com/dploda/dploda/internal/testkit/familytest"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

const promptedRun = `
name: prompted
data: {kind: idx, folder: DATA, public: true, class_names: [a, b, c, d, e, f], nominal_size: 48, transform: {channels: rgb, resize: [16, 16]}}
base: BASE
image: [3, 16, 16]
mixture: {format: 3, share: 0.2, components: 1}
adapter: {rank: 1, targets: [conv, attention]}
finetune: {batch: 24, steps: 4}
sample: {images: 12, steps: 2, guidance: 1}
evaluate: {epochs: 1, batch: 16, baselines: false}
workers: {count: 2, threads: 1, processes: true}
`

// TestSiteRunsOnStableDiffusion: a cluster, whose workers fetch the text encoder and embed the prompts, makes the model that one machine makes.
func TestSiteRunsOnStableDiffusion(t *testing.T) {
	testtier.Need(t, "starts a cluster")
	t.Parallel()
	data, config := t.TempDir(), filepath.Join(t.TempDir(), "run.yaml")
	text := strings.NewReplacer("BASE", familytest.StableDiffusion(t), "DATA", data).Replace(promptedRun)
	images := drawn.Parts(1, 48, drawn.Format{Side: 32})
	if err := errors.Join(dataset.WriteIdx(data, dataset.Train, images), dataset.WriteIdx(data, dataset.Test, images), os.WriteFile(config, []byte(text), 0o644)); err != nil {
		t.Fatal(err)
	}
	want := trained(t, config)
	s := newSite(t, 1, 2, false)
	s.ready(1, 2)
	if s.complete(s.submit(config)) != want {
		t.Error("another model")
	}
	s.end()
}
