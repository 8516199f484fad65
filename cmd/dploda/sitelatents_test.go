package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/testkit/testtier"
)

const latentPretraining = `
name: surfaces
data: {kind: drawn-surfaces, public: true, side: 128, train_images: 54, classes: 9}
autoencoder: {factor: 8, latent_channels: 2, channels: 4, crop: 16, crops: 640}
unet: {sample_size: 8, block_out_channels: [8], down_block_types: [DownBlock2D], up_block_types: [UpBlock2D], norm_num_groups: 4, add_attention: false}
codec: {unshuffle: 2}
prototype_channel: true
train: {images: 320, batch: 32, warmup: 1}
grids: 0
`

const latentRun = `
name: parts
data: {kind: drawn-parts, public: true, side: 128, train_images: 96, test_images: 12}
base: BASE
mixture: {format: 3, share: 0.2, components: 1}
adapter: {rank: 1}
finetune: {batch: 24, steps: 40}
sample: {images: 12, steps: 2}
evaluate: {epochs: 1, batch: 16, baselines: false}
workers: {count: 2, threads: 1, processes: true}
`

// TestSiteRunsOnLatents: images of 128 pixels from drawings to synthetic ones. Worker processes make
// the base that one process makes, and a cluster, which has to fetch the autoencoder and loses a
// worker and its leader, makes the model that one machine makes.
func TestSiteRunsOnLatents(t *testing.T) {
	testtier.Need(t, "starts a cluster")
	t.Parallel()
	folder := t.TempDir()
	in := func(name string) string { return filepath.Join(folder, name) }
	for name, text := range map[string]string{"base.yaml": latentPretraining, "run.yaml": strings.Replace(latentRun, "BASE", in("base"), 1)} {
		if err := os.WriteFile(in(name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for _, args := range [][]string{{"--out", in("base")}, {"--out", in("shared"), "--workers", "2", "--worker-processes"}} {
		if code, _, stderr := run(t, append([]string{"pretrain", in("base.yaml")}, args...)...); code != 0 {
			t.Fatalf("%v: exit code %d\n%s", args, code, stderr)
		}
	}
	const weights = "diffusion_pytorch_model.safetensors"
	if string(read(t, in("base"), weights)) != string(read(t, in("shared"), weights)) {
		t.Error("workers make another base")
	}
	want := trained(t, in("run.yaml"))
	s := newSite(t, 3, 2, false)
	s.ready(3, 2)
	j := s.submit(in("run.yaml"))
	s.released(j, 4)
	leads, _ := s.leader()
	s.kill("w1", leads)
	s.up("w1", leads)
	if s.complete(j) != want {
		t.Error("another model")
	}
	s.ready(3, 2)
	s.end()
}
