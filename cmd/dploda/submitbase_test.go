package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/model/pretrained"
)

// TestABaseThatOnlyTheOperatorHas: the operator's folder is gone once it is
// submitted, and a worker that comes later, with a flipped bit in what it has kept of
// it, gets it from the coordinators; what comes of it is, byte by byte, what the run on one machine leaves. No node is told where
// the folder was.
func TestABaseThatOnlyTheOperatorHas(t *testing.T) {
	testtier.Need(t, "starts a cluster of its own")
	t.Parallel()
	o := newOperated(t)
	home, here, there := t.TempDir(), t.TempDir(), t.TempDir()
	if err := os.CopyFS(filepath.Join(home, "ours", "base"), os.DirFS("testdata/base")); err != nil {
		t.Fatal(err)
	}
	config := filepath.Join(home, "ours", "run.yaml")
	text := strings.NewReplacer("testdata/base", "base", "workers: {count: 2,", "workers: {count: 2, min: 2,").Replace(string(read(t, "testdata", "tiny.yaml")))
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := run(t, "run", tinyThere(t, "tiny.yaml"), "--test-seed", "7", "--out", here); code != 0 {
		t.Fatal(stderr)
	}
	o.running["w2"].strike(syscall.SIGTERM)
	code, _, stderr := o.run("submit", config, "--test-seed", "7")
	if code != 0 || !strings.Contains(stderr, "uploading the base, which is public in the cluster: 0.1 MB as sha256:") {
		t.Fatal(code, stderr)
	}
	if !strings.Contains(stderr, "WARNING: at ε 10 the noise of this config exceeds") {
		t.Errorf("nothing is said of the config's noise where its base lies beside it:\n%s", stderr)
	}
	cache := damagedCache(t, filepath.Join(home, "ours", "base"))
	if err := os.RemoveAll(home); err != nil {
		t.Fatal(err)
	}
	o.until("the job waits for a second worker", func(s api.Status) bool { return s.Job != nil && s.Job.Stage != "" })
	o.running["w2"] = start(t, append(o.args["w2"], "--cache", cache)...)
	o.until("the job's end", func(api.Status) bool { return o.last().State.Ended() })
	j := o.last()
	if j.State != jobs.Completed {
		t.Fatalf("the job is %s: %s", j.State, j.Text)
	}
	o.ok("fetch", j.Job.Short(), "--out", there)
	want, got := contents(t, filepath.Join(here, "share")), contents(t, filepath.Join(there, "share"))
	for name := range want {
		if name != "report.json" && name != "report.html" && name != "SHA256SUMS" && want[name] != got[name] { // they depend on times
			t.Errorf("%s differs", name)
		}
	}
	if len(want) != len(got) || len(want) < 8 {
		t.Errorf("%d files here, %d from the cluster", len(want), len(got))
	}
	for _, name := range []string{"c1", "c2", "c3"} {
		for path, content := range contents(t, o.state(name)) {
			if strings.Contains(content, home) {
				t.Errorf("%s of %s names the operator's folder", path, name)
			}
		}
	}
	for _, name := range []string{"w1", "w2"} {
		o.running[name].strike(syscall.SIGTERM)
		if said := o.running[name].stderr.String(); !strings.Contains(said, "fetching base sha256:") {
			t.Errorf("%s did not fetch the base:\n%s", name, said)
		}
	}
	if said := o.running["w2"].stderr.String(); !strings.Contains(said, "is damaged") {
		t.Errorf("w2 says nothing of the damage:\n%s", said)
	}
}

// damagedCache holds the base with one bit of its weights flipped.
func damagedCache(t *testing.T, folder string) string {
	t.Helper()
	base, err := pretrained.Open(folder, "")
	if err != nil {
		t.Fatal(err)
	}
	cache := t.TempDir()
	dir := filepath.Join(cache, base.Hash().String())
	if err := os.CopyFS(dir, os.DirFS(folder)); err != nil {
		t.Fatal(err)
	}
	weights := filepath.Join(dir, "diffusion_pytorch_model.safetensors")
	b := read(t, weights)
	b[len(b)/2] ^= 1
	if err := errors.Join(os.Chmod(weights, 0o600), os.WriteFile(weights, b, 0o600), os.WriteFile(filepath.Join(dir, "manifest"), base.Encode(), 0o600)); err != nil {
		t.Fatal(err)
	}
	return cache
}
