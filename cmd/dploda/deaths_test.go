package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/dploda/dploda/internal/testkit/testtier"
)

// judged is what a run's report says of its images, without wall times.
func judged(t *testing.T, out string) string {
	t.Helper()
	var report map[string]any
	if err := json.Unmarshal(read(t, out, "share", "report.json"), &report); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"history", "seconds", "images_per_second", "samples_per_second", "workers"} {
		delete(report, key)
	}
	content, err := json.MarshalIndent(report, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// TestWorkersDieWhileTheyDrawAndJudge: worker processes are killed at the
// beginning of sampling, of the report and of its trainings, and the images and the report are
// those of an undisturbed run of one worker. On a fast machine the second death comes before
// the first worker is back: the run then waits for it.
func TestWorkersDieWhileTheyDrawAndJudge(t *testing.T) {
	testtier.Need(t, "runs the whole program many times")
	if runtime.GOOS != "linux" {
		t.Skip("finds the worker processes in /proc, which only Linux has")
	}
	t.Parallel()
	config := filepath.Join(t.TempDir(), "longer.yaml")
	longer := strings.NewReplacer("images: 20,", "images: 64,", "steps: 2,", "steps: 4,", "epochs: 1,", "epochs: 2,").Replace(string(read(t, "testdata", "tiny.yaml")))
	if err := os.WriteFile(config, []byte(longer), 0o644); err != nil {
		t.Fatal(err)
	}
	golden, out := t.TempDir(), t.TempDir()
	if code, _, stderr := run(t, "run", config, "--out", golden, "--test-seed", "1", "--workers", "1"); code != 0 {
		t.Fatalf("exit code %d\n%s", code, stderr)
	}
	p := start(t, "run", config, "--out", out, "--test-seed", "1", "--worker-processes")
	for _, m := range []moment{finetuned, made("stages", "sample"), made("private", "compare.png")} {
		var workers []int
		if !p.until(func() bool {
			workers = slices.DeleteFunc(children(p.cmd.Process.Pid), func(pid int) bool { return !alive(pid) })
			return m.now(out) && len(workers) > 0
		}) {
			t.Fatalf("the run ended before a worker was there %s:\n%s", m.name, p.stderr.String())
		}
		syscall.Kill(workers[0], syscall.SIGKILL)
	}
	if code := p.wait(); code != 0 {
		t.Fatalf("exit code %d\n%s", code, p.stderr.String())
	}
	if string(read(t, golden, "share", "samples.npz")) != string(read(t, out, "share", "samples.npz")) {
		t.Error("other images")
	}
	if want, got := judged(t, golden), judged(t, out); got != want {
		t.Errorf("another report:\n%s\nwant\n%s", got, want)
	}
	if !strings.Contains(string(read(t, out, "share", "report.html")), "lost worker") {
		t.Error("the report names no lost worker")
	}
}
