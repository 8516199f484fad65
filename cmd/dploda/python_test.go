package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestSubmitFromPython: a program with nothing but an HTTP library gets a run's images, also where
// it asks coordinators first that do not lead. Given twice it runs one job, and it mixes no two jobs' files.
func TestSubmitFromPython(t *testing.T) {
	python := os.Getenv("DPLODA_PYTHON")
	if python == "" {
		t.Skip("set DPLODA_PYTHON to a Python with requests and numpy to run this test")
	}
	s := newSite(t, 3, 1, false)
	s.ready(3, 1)
	config := filepath.Join(t.TempDir(), "run.yaml")
	text := bytes.Replace(read(t, "testdata", "tiny.yaml"), []byte("testdata/base"), []byte("builtin:demo"), 1)
	if err := os.WriteFile(config, text, 0o600); err != nil {
		t.Fatal(err)
	}
	_, others, _ := strings.Cut(s.address, ",") // c1 leads, most often
	submit := func(config, out, want string, ok bool, jobs int, flags ...string) {
		t.Helper()
		args := []string{filepath.Join("..", "..", "examples", "python", "submit_run.py"), config, "--cluster", others, "--identity", filepath.Join(s.folder, "op"), "--out", out}
		said, err := exec.CommandContext(t.Context(), python, append(args, flags...)...).CombinedOutput()
		if (err == nil) != ok || !strings.Contains(string(said), want) {
			t.Errorf("%v, want %q\n%s", err, want, said)
		}
		if list, err := s.patient.Jobs(t.Context()); err != nil || len(list) != jobs {
			t.Errorf("%d jobs, want %d; %v", len(list), jobs, err)
		}
	}
	out := t.TempDir()
	submit(config, out, "(20, 28, 28, 1)", true, 1)
	submit(config, t.TempDir(), "nothing was submitted", true, 1)
	submit(config, out, "holds results already", false, 1, "--again")

	direct := filepath.Join(t.TempDir(), "direct.yaml")
	text = []byte("data: {kind: drawn-private, public: true, train_images: 60, test_images: 20, nominal_size: 60}\ndirect: {}\nfinetune: {batch: 20, steps: 2}\n")
	if err := os.WriteFile(direct, text, 0o600); err != nil {
		t.Fatal(err)
	}
	submit(direct, t.TempDir(), "classifier.safetensors", true, 2)
	submit(direct, t.TempDir(), "submitted as job", true, 3, "--again")

	text = []byte(strings.NewReplacer("direct: {}", "direct: {kind: guide}\nscore: {held_out: 0.3}", "steps: 2", "steps: 5").Replace(string(text)))
	if err := os.WriteFile(direct, text, 0o600); err != nil {
		t.Fatal(err)
	}
	submit(direct, t.TempDir(), "classifier.safetensors", true, 4)
}
