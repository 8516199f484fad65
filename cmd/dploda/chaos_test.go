package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/command/chaos"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// chaosRun disturbs a cluster and returns the report.
func chaosRun(t *testing.T, args ...string) chaos.Report {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("chaos runs on Linux only")
	}
	p := start(t, append([]string{"chaos", "--json", "--out", filepath.Join(t.TempDir(), "out")}, args...)...)
	code := p.wait()
	var r chaos.Report
	if err := json.Unmarshal([]byte(p.stdout.String()), &r); err != nil || code != 0 || r.Violation != "" {
		t.Fatalf("exit code %d, %v, %s\n%s", code, err, r.Violation, p.stderr.String())
	}
	return r
}

// TestChaos: one small job on three coordinators and two workers, disturbed.
func TestChaos(t *testing.T) {
	testtier.Need(t, "starts a cluster of its own")
	t.Parallel()
	base, err := filepath.Abs(filepath.Join("testdata", "base"))
	if err != nil {
		t.Fatal(err)
	}
	job := filepath.Join(t.TempDir(), "job.yaml")
	text := strings.NewReplacer("testdata/base", base, "steps: 8,", "steps: 40,").Replace(string(read(t, "testdata", "tiny.yaml")))
	if err := os.WriteFile(job, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	r := chaosRun(t, "--seed", "3", "--duration", "1ns", "--workers", "2", "--job", job)
	// The first job is always begun.
	if r.Jobs != 1 || r.Steps != mixtureSteps+40 || r.Charges != r.Steps+r.Lost || r.Releases < r.Steps || r.Artefacts < 3 {
		t.Errorf("%+v", r)
	}
}

// TestChaosLong disturbs larger jobs for minutes.
func TestChaosLong(t *testing.T) {
	if os.Getenv("DPLODA_CHAOS") == "" {
		t.Skip("needs a machine that does nothing else for minutes: runs with DPLODA_CHAOS=1")
	}
	for _, seed := range []string{"1", "2"} {
		if r := chaosRun(t, "--seed", seed, "--duration", "2m"); r.Jobs == 0 || r.FaultCount == 0 {
			t.Errorf("%+v", r)
		}
	}
}
