package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// TestSitePretrains: a cluster makes the very files that one process makes, though
// a worker and the leader are killed, and it is stopped and begun again, and it
// charges nothing.
func TestSitePretrains(t *testing.T) {
	testtier.Need(t, "takes minutes")
	t.Parallel()
	folder := t.TempDir()
	config, alone, fetched := filepath.Join(folder, "base.yaml"), filepath.Join(folder, "alone"), filepath.Join(folder, "fetched")
	longer := strings.NewReplacer("images: 1152", "images: 7200", "grids: 12", "grids: 5").Replace(tinyPretraining)
	if err := os.WriteFile(config, []byte(longer), 0o644); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := run(t, "pretrain", config, "--out", alone); code != 0 {
		t.Fatalf("exit code %d\n%s", code, stderr)
	}
	s := newSite(t, 3, 2, false)
	s.ready(3, 2)
	operate := func(args ...string) {
		t.Helper()
		args = append(args, "--cluster", s.address, "--identity", filepath.Join(s.folder, "op"))
		if code, _, stderr := run(t, args...); code != 0 {
			t.Fatalf("%v: exit code %d\n%s", args, code, stderr)
		}
	}
	operate("submit", "--pretrain", config)
	list, err := s.client.Jobs(t.Context())
	if err != nil || len(list) != 1 {
		t.Fatal(list, err)
	}
	id := list[0].Job.String()
	until := func(what string, so func(api.Job) bool) {
		t.Helper()
		s.wait(what, func() bool {
			j, err := s.client.Job(t.Context(), id)
			if err == nil && j.State == jobs.FailedEnd {
				t.Fatal(j.Text)
			}
			return err == nil && so(j)
		})
	}
	drawn := func(stage string) { until(stage, func(j api.Job) bool { return slices.Contains(j.Stages, stage) }) }
	drawn("samples-30")
	leads, _ := s.leader()
	s.kill(leads)
	if code, stdout, stderr := run(t, "checkpoint", "list", "--state", s.state(leads)); code != 0 || !strings.Contains(stdout, "pre-training") || !strings.Contains(stdout, id) || !strings.Contains(stdout, "bytes, whole") {
		t.Errorf("its checkpoints: exit code %d\n%s%s", code, stdout, stderr)
	}
	drawn("samples-60")
	s.up(leads)
	s.kill("w1")
	drawn("samples-90")
	s.up("w1")
	operate("stop", id)
	until("it is stopped", func(j api.Job) bool { return j.State == jobs.StoppedAt || j.State == jobs.Completed })
	if j, _ := s.client.Job(t.Context(), id); j.State == jobs.StoppedAt {
		operate("start", id)
	}
	until("its end", func(j api.Job) bool { return j.State == jobs.Completed })
	operate("fetch", id, "--out", fetched)
	compareFolders(t, alone, filepath.Join(fetched, "share"))
	s.end()
	events, err := coordinator.ReadLedger(s.state("c1"))
	if err != nil || len(events) != 0 {
		t.Errorf("the ledger has %d entries: %v", len(events), err)
	}
}

// compareFolders holds the files of two folders against each other.
func compareFolders(t *testing.T, want, got string) {
	t.Helper()
	names := func(folder string) (list []string) {
		entries, err := os.ReadDir(folder)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range entries {
			list = append(list, e.Name())
		}
		return list
	}
	if a, b := names(want), names(got); !slices.Equal(a, b) {
		t.Fatalf("the files are %v, not %v", b, a)
	}
	for _, name := range names(want) {
		if string(read(t, want, name)) != string(read(t, got, name)) {
			t.Errorf("%s differs", name)
		}
	}
}
