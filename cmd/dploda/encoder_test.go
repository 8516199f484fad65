package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/inputs/drawn"
	"github.com/dploda/dploda/internal/network/hub/hubtest"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/nn/vit/vittest"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// encoderConfig writes a tiny run whose mixture and guide have an encoder.
func encoderConfig(t *testing.T, base, encoder string) string {
	data := t.TempDir()
	path := filepath.Join(t.TempDir(), "tiny.yaml")
	for seed, split := range []dataset.Split{dataset.Train, dataset.Test} {
		if err := dataset.WriteIdx(data, split, drawn.Shapes(uint64(seed), 60)); err != nil {
			t.Fatal(err)
		}
	}
	text := fmt.Sprintf(`name: tiny
data: {kind: idx, folder: %q, public: true, nominal_size: 60, transform: {resize: [8, 8]}, class_names: [a, b, c, d, e, f, g, h, i, j]}
base: %q
mixture: {format: 6, share: 0.3, components: 2}
guide: {format: 6, share: 0.4, linear_share: 0.1, steps: 30, encoder_steps: 2, encoder: %q}
adapter: {rank: 1}
finetune: {batch: 60, steps: 2}
sample: {images: 10, sampler: ddim, steps: 2, guidance: 0}
evaluate: {epochs: 1, batch: 16}
workers: {count: 2, threads: 1}
`, data, base, encoder)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func succeeds(t *testing.T, args ...string) {
	t.Helper()
	if code, _, stderr := run(t, args...); code != 0 {
		t.Fatalf("%v: exit code %d\n%s", args, code, stderr)
	}
}

// TestAnEncoderByItsName: the run downloads it, the statement names its hash, and sample finds it
// again or is given it, and takes no other.
func TestAnEncoderByItsName(t *testing.T) {
	h := hubtest.Start(t, vit.RandomFiles(1))
	for name, value := range map[string]string{"HF_ENDPOINT": h.URL, "HF_HOME": t.TempDir(), "HF_HUB_CACHE": "", "HF_TOKEN": "", "HF_TOKEN_PATH": "", "HF_HUB_OFFLINE": ""} {
		t.Setenv(name, value)
	}
	out, base := t.TempDir(), randomBase(t, 1, 8, 8)
	share := filepath.Join(out, "share")
	succeeds(t, "run", encoderConfig(t, base, "hf:"+hubtest.Repo), "--out", out)
	h.Close()
	for _, name := range []string{"privacy.json", "PRIVACY.md"} {
		if !bytes.Contains(read(t, share, name), []byte(vit.Random(1).Hash)) {
			t.Errorf("%s does not name the encoder", name)
		}
	}
	refused := func(want string, args ...string) {
		t.Helper()
		if code, _, stderr := run(t, append([]string{"sample", "--run", share, "--base", base, "--out", t.TempDir()}, args...)...); code == 0 || !strings.Contains(stderr, want) {
			t.Errorf("exit code %d, want %q in\n%s", code, want, stderr)
		}
	}
	refused("is not the run's", "--encoder", vittest.Write(t, 2))
	other := vittest.WithOwnPixels(t, 1)
	refused("image_mean in preprocessor_config.json must be [0.485", "--encoder", other)
	if code, _, stderr := run(t, "run", encoderConfig(t, base, other), "--out", out); code == 0 || !strings.Contains(stderr, "image_mean") {
		t.Errorf("the run with other pixel means: exit code %d\n%s", code, stderr)
	}
	for _, args := range [][]string{{"--run", out}, {"--run", share, "--base", base, "--encoder", vittest.Write(t, 1)}} {
		again := t.TempDir()
		succeeds(t, append([]string{"sample", "--own", "--out", again}, args...)...)
		if !bytes.Equal(read(t, again, "samples.npz"), read(t, share, "samples.npz")) {
			t.Errorf("sample %v gives other images than the run", args)
		}
	}
}

func TestADirectGuideWithAnEncoderIsScored(t *testing.T) {
	t.Parallel()
	encoder, config, out := vittest.Write(t, 1), filepath.Join(t.TempDir(), "run.yaml"), t.TempDir()
	if err := os.WriteFile(config, []byte(`name: direct
data: {kind: drawn-private, public: true, train_images: 100, test_images: 20, nominal_size: 100, seed: 11}
direct: {kind: guide, encoder: '`+encoder+`'}
finetune: {batch: 50, steps: 30}
score: {}
workers: {count: 1, threads: 1, processes: true}
`), 0o600); err != nil {
		t.Fatal(err)
	}
	succeeds(t, "run", config, "--out", out)
	share := contents(t, filepath.Join(out, "share"))
	if !strings.Contains(share["privacy.json"], vit.Random(1).Hash) || !strings.Contains(share["report.json"], `"score"`) {
		t.Errorf("the statement does not name the encoder, or there is no score:\n%s", share["report.json"])
	}
	for name, content := range share {
		if strings.Contains(content, encoder) {
			t.Errorf("%s names the encoder's folder", name)
		}
	}
}

// TestAnEncoderThatOnlyTheOperatorHas: its folder is gone once it is submitted, and the cluster draws
// what one machine does.
func TestAnEncoderThatOnlyTheOperatorHas(t *testing.T) {
	testtier.Need(t, "starts a cluster of its own")
	t.Parallel()
	o, encoder, here, there := newOperated(t), vittest.Write(t, 1), t.TempDir(), t.TempDir()
	config := encoderConfig(t, randomBase(t, 1, 8, 8), encoder)
	succeeds(t, "run", config, "--test-seed", "7", "--out", here)
	if code, _, stderr := o.run("submit", config, "--test-seed", "7"); code != 0 || !strings.Contains(stderr, "uploading the encoder") {
		t.Fatal(code, stderr)
	}
	if err := os.RemoveAll(encoder); err != nil {
		t.Fatal(err)
	}
	o.until("the job's end", func(api.Status) bool { return o.last().State.Ended() })
	j := o.last()
	if j.State != jobs.Completed {
		t.Fatalf("the job is %s: %s", j.State, j.Text)
	}
	o.ok("fetch", j.Job.Short(), "--out", there)
	if !bytes.Equal(read(t, here, "share", "samples.npz"), read(t, there, "share", "samples.npz")) {
		t.Error("the cluster draws other images")
	}
	sameFile(t, filepath.Join(here, "share", "linear.safetensors"), filepath.Join(there, "share", "linear.safetensors"))
	for _, source := range [][]string{{"--job", j.Job.Short()}, {"--run", here, "--encoder", vittest.Write(t, 1)}} {
		again := t.TempDir()
		o.ok(append([]string{"sample", "--own", "--out", again}, source...)...)
		if sameFile(t, filepath.Join(here, "share", "samples.npz"), filepath.Join(again, "samples.npz")); o.last().Kind != jobs.Sample {
			t.Errorf("sample %v was no job", source)
		}
	}
}
