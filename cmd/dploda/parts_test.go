package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dploda/dploda/internal/testkit/testtier"
)

// manySamples is a config whose sampling has many parts, and the folder of its undisturbed run.
func manySamples(t *testing.T) (config, golden string) {
	t.Helper()
	config, golden = filepath.Join(t.TempDir(), "many.yaml"), t.TempDir()
	text := strings.NewReplacer("images: 20,", "images: 600,", "epochs: 1,", "epochs: 1, baselines: false,").Replace(string(read(t, "testdata", "tiny.yaml")))
	if err := os.WriteFile(config, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := run(t, "run", config, "--out", golden, "--test-seed", "1", "--workers", "1"); code != 0 {
		t.Fatalf("exit code %d\n%s", code, stderr)
	}
	return config, golden
}

func TestNothingIsDrawnTwice(t *testing.T) {
	testtier.Need(t, "runs the whole program many times")
	t.Parallel()
	config, golden := manySamples(t)
	const kept = "of 600 images were drawn before"
	same := func(t *testing.T, out string) {
		for _, name := range []string{"samples.npz", "samples.png", "confusion.png"} {
			if !bytes.Equal(read(t, golden, "share", name), read(t, out, "share", name)) {
				t.Errorf("%s differs", name)
			}
		}
	}
	t.Run("one machine", func(t *testing.T) {
		out := t.TempDir()
		var said []string
		for _, moment := range []func() bool{anyFile(out, "private", "parts-sample", "*.dploda"), anyFile(out, "private", "compare.png"), func() bool { return false }} {
			p := start(t, "run", config, "--out", out, "--test-seed", "1")
			if p.until(moment) {
				p.strike(syscall.SIGKILL)
			}
			said = append(said, p.stderr.String())
		}
		if !strings.Contains(said[1], kept) || strings.Contains(said[2], "sample synthetic") {
			t.Errorf("images were drawn again:\n%s", strings.Join(said, "\n(killed)\n"))
		}
		if same(t, out); judged(t, out) != judged(t, golden) || anyFile(out, "private", "parts*")() {
			t.Error("the report differs, or parts are left")
		}
		for _, stage := range []string{`"read the images"`, "mixture", "finetune", `"sample synthetic images"`, `"train classifiers"`} {
			if !bytes.Contains(read(t, golden, "run.log"), []byte("stage="+stage+" seconds=")) {
				t.Errorf("run.log has no time of %s", stage)
			}
		}
	})
	t.Run("cluster", func(t *testing.T) {
		s := newSite(t, 3, 1, false)
		s.ready(3, 1)
		j := s.submit(config)
		s.released(j, 1)
		leader, follower := s.leader()
		s.wait("a replicated part", anyFile(s.state(follower), "jobs", "*", "parts", "sample", "*.dploda"))
		s.kill(leader)
		s.complete(j)
		said, out := "", t.TempDir()
		for name, p := range s.running {
			said += p.stderr.String()
			s.wait("the removal of the parts", func() bool { return !anyFile(s.state(name), "jobs", "*", "parts", "*", "*")() })
		}
		if !strings.Contains(said, kept) {
			t.Errorf("the new leader drew all images:\n%s", said)
		}
		if _, err := s.patient.Download(t.Context(), j.Job.String(), out); err != nil {
			t.Fatal(err)
		}
		same(t, out)
	})
}
