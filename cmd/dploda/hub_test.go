package main

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/format/bases"
	"github.com/dploda/dploda/internal/network/hub/hubtest"
)

// TestABaseByItsName: init downloads it and pins it, after which no command needs the hub, and a
// cluster gets it as an upload.
func TestABaseByItsName(t *testing.T) {
	files := map[string][]byte{}
	for _, name := range []string{"config.json", "diffusion_pytorch_model.safetensors", "dploda.json"} {
		files[name] = read(t, "testdata", "base", name)
	}
	h := hubtest.Start(t, files)
	for name, value := range map[string]string{"HF_ENDPOINT": h.URL, "HF_HOME": t.TempDir(), "HF_HUB_CACHE": "", "HF_TOKEN": "", "HF_TOKEN_PATH": "", "HF_HUB_OFFLINE": "1"} {
		t.Setenv(name, value)
	}
	const name, pinned = "hf:" + hubtest.Repo, "hf:" + hubtest.Repo + "@" + hubtest.Commit + "#sha256="
	folder := t.TempDir()
	config, drafted := filepath.Join(folder, "tiny.yaml"), filepath.Join(folder, "run.yaml")
	if err := os.WriteFile(config, bytes.Replace(read(t, "testdata", "tiny.yaml"), []byte("testdata/base"), []byte(name), 1), 0o600); err != nil {
		t.Fatal(err)
	}
	refused(t, exitFailed, name+" is not whole in the cache, and HF_HUB_OFFLINE is set: elsewhere, run 'hf download "+hubtest.Repo+
		" --revision main --local-dir FOLDER', bring that folder here and name it instead", "plan", config)

	t.Setenv("HF_HUB_OFFLINE", "")
	code, stdout, stderr := run(t, "init", privateImages(t, 11), "--nominal-size", "300", "--base", name, "--out", drafted)
	if code != 0 || !strings.Contains(stderr, "download "+name+": 1/1 MB") || !strings.Contains(stdout, "base model "+name) || !bytes.Contains(read(t, drafted), []byte(pinned)) {
		t.Fatalf("exit code %d\n%s", code, stderr)
	}
	h.Close()
	out := filepath.Join(folder, "out")
	for _, args := range [][]string{
		{"run", drafted, "--dry-run"}, {"run", config, "--out", out},
		{"sample", "--run", out, "--n", "2", "--out", filepath.Join(folder, "more")},
		{"inspect", name},
		{"denoise", name, "--data", privateImages(t, 12), "--images", "8", "--state", t.TempDir()},
		{"export", "--format", "diffusers", "--base", name, "--out", filepath.Join(folder, "exported")},
	} {
		if code, _, stderr := run(t, args...); code != 0 {
			t.Errorf("%v: exit code %d\n%s", args, code, stderr)
		}
	}
	submit := newSubmit()
	submit.SetContext(t.Context())
	if q, err := new(submitFlags).request(submit, config); err != nil || q.base == nil || !strings.Contains(q.Config, bases.Prefix) || strings.Contains(q.Config, name) {
		t.Errorf("the job is %+v, %v", q, err)
	}
	links, _ := filepath.Glob(filepath.Join(os.Getenv("HF_HOME"), "hub", "*", "snapshots", "*", "dploda.json"))
	outside := filepath.Join(folder, "dploda.json")
	if err := errors.Join(os.WriteFile(outside, files["dploda.json"], 0o600), os.Remove(links[0]), os.Symlink(outside, links[0])); err != nil {
		t.Fatal(err)
	}
	if _, err := new(submitFlags).request(submit, config); err == nil || !strings.Contains(err.Error(), "is a link") {
		t.Errorf("a link out of the cache would be uploaded: %v", err)
	}
}
