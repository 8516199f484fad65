package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/command/compare"
	"github.com/dploda/dploda/internal/inputs/drawn"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// privateComparison is a file of two cells that run, and one that cannot.
func privateComparison(t *testing.T) string {
	base, err := filepath.Abs("testdata/base")
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "grid.yaml")
	text := fmt.Sprintf(`
data: {kind: idx, class_names: [%s], nominal_size: 300, skip_checks: [noise]}
base: %q
privacy: {domain: patients}
methods: [direct, lora, lora+mixture]
epsilons: [4]
shares: [0.5]
seeds: 1
training: {steps: 4, direct_steps: 30, rank: 1}
score: {held_out: 0.4, epsilon: 2}
sample: {images: 20, steps: 2}
evaluate: {epochs: 1}
workers: {threads: 1}
`, strings.Join(drawn.ShapeNames(), ", "), base)
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

// compared runs the command to its end, and holds its results against the ledger: each cell is one
// complete run, whose count was charged.
func compared(t *testing.T, command []string, entries func() ([][]byte, error)) {
	t.Helper()
	code, stdout, stderr := run(t, append(command, "--json")...)
	var r compare.Results
	if err := json.Unmarshal([]byte(stdout), &r); code != 0 || err != nil {
		t.Fatalf("exit code %d, %v\n%s", code, err, stderr)
	}
	if r.Rows[0].Mean == nil || r.Rows[1].Mean == nil || r.Rows[1].Seeds[0].Noise == 0 || r.Rows[2].Mean == nil || r.DomainEpsilon != 10 {
		t.Error(stdout)
	}
	statement := filepath.Join(command[slices.Index(command, "--out")+1], "share", "privacy.json")
	if code, stdout, stderr := run(t, "ledger", "verify", statement); code != 0 || !strings.Contains(stdout, "lora-") {
		t.Errorf("exit code %d\n%s", code, stdout+stderr)
	}
	events, err := entries()
	if err != nil {
		t.Fatal(err)
	}
	m, err := ledger.Replay(events)
	if err != nil || len(m.View().Runs) != 3 {
		t.Fatalf("%d runs for three cells, %v", len(m.View().Runs), err)
	}
	for _, run := range m.View().Runs {
		if last := run.Phases[len(run.Phases)-1]; !run.Complete() || last.Mechanism.Phase != "score" || last.Charges == 0 {
			t.Errorf("%+v", run)
		}
	}
}

func anyFile(parts ...string) func() bool {
	return func() bool {
		found, _ := filepath.Glob(filepath.Join(parts...))
		return len(found) > 0
	}
}

// TestCompareGoesOnAfterKills, on private images, of which nothing stays in its folder.
func TestCompareGoesOnAfterKills(t *testing.T) {
	testtier.Need(t, "takes ten seconds")
	t.Parallel()
	state, out := t.TempDir(), t.TempDir()
	command := []string{"compare", privateComparison(t), "--data", privateImages(t, 11), "--state", state, "--out", out, "--measure=false"}
	if code, stdout, _ := run(t, append(command, "--dry-run")...); code != 0 || !strings.Contains(stdout, "their ε add up to 12") || anyFile(out, "*")() {
		t.Errorf("a dry run: exit code %d\n%s", code, stdout)
	}
	register(t, state, "patients")
	t.Run("too many images", func(t *testing.T) {
		config, out := filepath.Join(t.TempDir(), "few.yaml"), t.TempDir()
		text := strings.NewReplacer("size: 300", "size: 60", "[0.5]", "[0.5, 1]", "held_out: 0.4", "held_out: 0.05", "[4]", "[3]", ", lora, lora+mixture", "").Replace(string(read(t, command[1])))
		if err := os.WriteFile(config, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		code, _, stderr := run(t, "compare", config, "--data", command[3], "--state", state, "--out", out, "--measure=false")
		if code != exitFailed || !strings.Contains(stderr, "nothing was run: cell direct-e3-s1-") || !strings.Contains(stderr, "than data.nominal_size declares") || exists(out, "share") || anyFile(out, "cells", "*")() {
			t.Errorf("exit code %d\n%s", code, stderr)
		}
	})
	for _, moment := range []func() bool{anyFile(out, "cells", "direct-*", "metrics.jsonl"), anyFile(out, "cells", "lora-*", "stages", "classifier")} {
		p := start(t, command...)
		if !p.until(moment) {
			t.Fatal(p.stderr.String())
		}
		p.strike(syscall.SIGKILL)
	}
	for range 2 {
		compared(t, command, func() ([][]byte, error) { return statedir.ReadLedger(state) })
	}
	findImages(t, out, drawn.Shapes(11, privateCount))
}

// TestCompareOnACluster: a sweep is killed once it has made a job, and the leader when the
// classifier is to be counted.
func TestCompareOnACluster(t *testing.T) {
	testtier.Need(t, "starts a cluster")
	t.Parallel()
	s, out := newSite(t, 3, 2, false), t.TempDir()
	s.ready(3, 2)
	there := []string{"--cluster", s.address, "--identity", filepath.Join(s.folder, "op")}
	if code, _, stderr := run(t, append([]string{"domain", "register", "patients", "--epsilon", "10", "--delta", "1e-5"}, there...)...); code != 0 {
		t.Fatal(stderr)
	}
	base, _ := filepath.Abs("testdata/base")
	config := filepath.Join(t.TempDir(), "run.yaml")
	text := fmt.Sprintf(`
name: lora
data: {kind: idx, class_names: [%s], nominal_size: 300, skip_checks: [noise]}
base: %q
privacy: {domain: patients, epsilon: 4}
adapter: {kind: lora}
finetune: {steps: 4, batch: 30}
score: {held_out: 0.4, epsilon: 2}
sample: {images: 20, steps: 2}
evaluate: {epochs: 1}
workers: {threads: 1}
`, strings.Join(drawn.ShapeNames(), ", "), base)
	if err := os.WriteFile(config, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	command := append([]string{"compare", config, "--sweep", "adapter.rank=1,2,3", "--seeds", "1", "--data", privateImages(t, 11), "--out", out, "--measure=false"}, there...)
	p := start(t, command...)
	if !p.until(anyFile(out, "cells", "lora-*", compare.JobFile)) {
		t.Fatal(p.stderr.String())
	}
	p.strike(syscall.SIGKILL)
	leads, _ := s.leader()
	if p = start(t, command...); !p.until(anyFile(s.folder, "state-*", "jobs", "*", "run", "stages", "classifier")) {
		t.Fatal(p.stderr.String())
	}
	s.kill(leads)
	if code := p.wait(); code != 0 {
		t.Fatal(p.stderr.String())
	}
	compared(t, command, func() ([][]byte, error) { return (&clusterSite{client: s.patient}).Ledger(t.Context()) })
}
