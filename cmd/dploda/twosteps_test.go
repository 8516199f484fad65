package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/model/pretrained"
)

// TestAClusterMakesAndAdaptsABase: a cluster pre-trains from a base that the operator
// alone has, the operator fetches what comes of it and submits a run on that. Base and
// results are, byte by byte, those of one machine, and no node is told where the
// operator's folders are.
func TestAClusterMakesAndAdaptsABase(t *testing.T) {
	testtier.Need(t, "starts a cluster of its own")
	t.Parallel()
	o := newOperated(t)
	home, here := filepath.Join(t.TempDir(), "operators-home"), t.TempDir()
	if err := os.CopyFS(filepath.Join(home, "first"), os.DirFS("testdata/base")); err != nil {
		t.Fatal(err)
	}
	write := func(folder, name, text string) string {
		t.Helper()
		path := filepath.Join(folder, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	secondStep := strings.Replace(string(read(t, "testdata", "pretrain-tiny.yaml")), "train: {images: 3200,", "grids: 1\nstart: START\ntrain: {images: 640,", 1)
	adapt := string(read(t, "testdata", "tiny.yaml"))
	there, err := filepath.Abs("testdata/base")
	if err != nil {
		t.Fatal(err)
	}
	alone := write(here, "alone.yaml", strings.Replace(secondStep, "START", there, 1))
	if code, _, stderr := run(t, "pretrain", alone, "--out", filepath.Join(here, "base")); code != 0 {
		t.Fatal(stderr)
	}
	aloneRun := write(here, "run.yaml", strings.Replace(adapt, "testdata/base", filepath.Join(here, "base"), 1))
	if code, _, stderr := run(t, "run", aloneRun, "--test-seed", "7", "--out", filepath.Join(here, "run")); code != 0 {
		t.Fatal(stderr)
	}

	second := write(home, "second.yaml", strings.Replace(secondStep, "START", "first", 1))
	code, _, stderr := o.run("submit", "--pretrain", second, "--wait", "--out", filepath.Join(home, "made"))
	if code != 0 || !strings.Contains(stderr, "uploading the base, which is public in the cluster: 0.1 MB as sha256:") {
		t.Fatal(code, stderr)
	}
	compareFolders(t, filepath.Join(here, "base"), filepath.Join(home, "made", "share"))
	if base, err := pretrained.Load(filepath.Join(home, "made", "share")); err != nil || base.Traits.StartHash == "" {
		t.Error("the base does not say what it began from: ", err)
	}
	adapted := write(home, "run.yaml", strings.Replace(adapt, "testdata/base", "made/share", 1))
	if code, _, stderr := o.run("submit", adapted, "--test-seed", "7", "--wait", "--out", filepath.Join(home, "adapted")); code != 0 {
		t.Fatal(stderr)
	}
	want, got := contents(t, filepath.Join(here, "run", "share")), contents(t, filepath.Join(home, "adapted", "share"))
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
		o.until(name+" keeps nothing of the pre-training's steps", func(api.Status) bool {
			kept, err := filepath.Glob(filepath.Join(o.state(name), "jobs", "*", "pretrain", "*", "step-*"))
			return err == nil && len(kept) == 0
		})
	}
}
