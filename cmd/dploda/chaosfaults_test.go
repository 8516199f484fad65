package main

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/testkit/testtier"
)

// TestChaosReplacesDisksAndTakesImagesAway: jobs end with the bits of an undisturbed run all the same.
func TestChaosReplacesDisksAndTakesImagesAway(t *testing.T) {
	testtier.Need(t, "waits for coordinators to come back")
	t.Parallel()
	job := filepath.Join(t.TempDir(), "job.yaml")
	text := strings.Replace(string(read(t, "testdata", "tiny.yaml")), "steps: 8,", "steps: 60,", 1)
	if err := os.WriteFile(job, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	// This seed aims its first two faults at the leader.
	r := chaosRun(t, "--seed", "10", "--faults", "wipe,no-images", "--duration", "1ns", "--workers", "2", "--job", job)
	t.Log(strings.Join(r.Schedule, "\n"))
	for _, kind := range []string{"wipe", "no-images"} {
		if r.Faults[kind+" leader"]+r.Faults[kind+" follower"] == 0 {
			t.Errorf("no coordinator suffered %s: %v", kind, r.Faults)
		}
	}
}

func TestChaosRefusesFaultsThatCannotStrike(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("chaos runs on Linux only")
	}
	out := filepath.Join(t.TempDir(), "out")
	refused(t, 1, `there is no fault "wipe" with --coordinators 1; there are kill-all, kill, terminate, freeze, cut, half-open, delay, partition`,
		"chaos", "--faults", "wipe", "--coordinators", "1", "--out", out)
}
