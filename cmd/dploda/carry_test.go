package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/pipeline/privacy"
)

// TestARunGoesOnInACluster: a run of one process is killed, its site is carried
// into a cluster, and three coordinators bring the run to the very bytes that one
// process would have come to. The site's folder does nothing any more, and the
// cluster's ledger begins with its entries.
func TestARunGoesOnInACluster(t *testing.T) {
	testtier.Need(t, "starts a cluster of its own")
	t.Parallel()
	config, out, whole, there := tinyThere(t, "tiny.yaml"), t.TempDir(), t.TempDir(), t.TempDir()
	if code, _, stderr := run(t, "run", config, "--test-seed", "7", "--out", whole); code != 0 {
		t.Fatal(stderr)
	}
	command := []string{"run", config, "--test-seed", "7", "--out", out}
	disturb(t, out, command, released(mixtureSteps+3))
	state := filepath.Join(out, "private", "state")
	before, err := coordinator.ReadLedger(state)
	if err != nil {
		t.Fatal(err)
	}
	o := newOperated(t, "--from-site", state, "--from-run", out)
	id := onlyRun(t, before)
	for _, c := range []struct {
		want string
		args []string
	}{
		{"it takes the whole id", []string{"ledger", "close", id[:8]}},
		{"--continue takes the whole id of a run", []string{"submit", config, "--continue", id[:8]}},
		{"the cluster's ledger does not know run", []string{"submit", config, "--continue", strings.Repeat("0", 32)}},
	} {
		if code, _, stderr := o.run(c.args...); code == 0 || !strings.Contains(stderr, c.want) {
			t.Errorf("%v: exit code %d\n%s", c.args, code, stderr)
		}
	}
	if code, _, stderr := run(t, command...); code != exitFailed || !strings.Contains(stderr, "was carried into cluster") {
		t.Errorf("the site goes on: exit code %d\n%s", code, stderr)
	}
	if code, stdout, stderr := run(t, "ledger", "show", "--state", state); code != exitFailed || !strings.Contains(stderr, "was carried into cluster") {
		t.Errorf("the site tells what was spent: exit code %d\n%s%s", code, stdout, stderr)
	}
	o.ok("submit", config, "--continue", id, "--test-seed", "7", "--wait", "--out", there)
	for _, name := range []string{"adapter.safetensors", "mixture.safetensors"} {
		if want, got := read(t, whole, "share", name), read(t, there, "share", name); !bytes.Equal(want, got) {
			t.Errorf("%s is another one", name)
		}
	}
	if code, _, stderr := o.run("submit", config, "--continue", id, "--test-seed", "7"); code == 0 || !strings.Contains(stderr, "has taken all of its private steps") {
		t.Errorf("a run that is complete: exit code %d\n%s", code, stderr)
	}
	export := filepath.Join(t.TempDir(), "ledger.export")
	o.ok("ledger", "export", "--out", export)
	after, err := ledger.Import(read(t, export))
	if err != nil {
		t.Fatal(err)
	}
	if len(after) <= len(before) || !slices.EqualFunc(after[:len(before)], before, bytes.Equal) {
		t.Error("the cluster's ledger does not begin with the site's")
	}
	if code, stdout, stderr := run(t, "ledger", "verify", export); code != 0 {
		t.Errorf("exit code %d\n%s%s", code, stdout, stderr)
	}
}

func onlyRun(t *testing.T, events [][]byte) string {
	t.Helper()
	view, err := ledger.Verify(events)
	if err != nil || len(view.Runs) != 1 {
		t.Fatalf("%d runs, %v", len(view.Runs), err)
	}
	return view.Runs[0].Admit.Run.String()
}

// TestARestoredRunGoesOnInACluster: of a lost site, or of a lost cluster, one
// exported checkpoint is left. Restored and carried into three new coordinators, the
// run goes on; what may have been spent after the checkpoint is counted, and the
// leader's death costs one charge at most. A second run on the same images pays for
// all of it.
func TestARestoredRunGoesOnInACluster(t *testing.T) {
	testtier.Need(t, "joins what TestALostClusterGoesOn and TestARunGoesOnInACluster do")
	t.Parallel()
	const steps = 40 // so that what strikes does so in time
	config := tinyThere(t, "private.yaml")
	text := strings.Replace(string(read(t, config)), "steps: 8,", fmt.Sprintf("steps: %d,", steps), 1)
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, lose := range map[string]func(t *testing.T, images string) (state, out string){
		"site": func(t *testing.T, images string) (state, out string) {
			state, out = t.TempDir(), t.TempDir()
			register(t, state, "patients")
			disturb(t, out, []string{"run", config, "--data", images, "--state", state, "--out", out}, released(mixtureSteps+4))
			return state, out
		},
		"cluster": func(t *testing.T, images string) (state, out string) {
			o := newOperated(t)
			o.ok("domain", "register", "patients", "--epsilon", "10", "--delta", "1e-5")
			o.ok("submit", config, "--data", images)
			newest := func() (label, state string) {
				for _, c := range []string{"c1", "c2", "c3"} {
					files, _ := filepath.Glob(filepath.Join(o.state(c), "runs", "*", "finetune", "checkpoints", "charge-*"))
					for _, f := range files {
						if l, _, _ := strings.Cut(filepath.Base(f), "."); l > label {
							label, state = l, o.state(c)
						}
					}
				}
				return label, state
			}
			o.until("a checkpoint", func(api.Status) bool { label, _ := newest(); return label > "charge-0000000000" })
			id := o.last().Job.String()
			for _, p := range o.running {
				p.strike(syscall.SIGKILL)
			}
			_, state = newest()
			return state, filepath.Join(state, "jobs", id, "run")
		},
	} {
		t.Run(name, func(t *testing.T) {
			images := privateImages(t, 11)
			state, out := lose(t, images)
			if err := os.RemoveAll(filepath.Join(state, "ledger")); err != nil {
				t.Fatal(err)
			}
			goesOn(t, config, steps, images, state, out)
		})
	}
}

// goesOn exports the newest checkpoint in state, restores it, carries it into a
// cluster and brings the run to its end there.
func goesOn(t *testing.T, config string, steps int, images, state, out string) {
	t.Helper()
	file, restored, again := filepath.Join(t.TempDir(), "saved"), filepath.Join(t.TempDir(), "new"), filepath.Join(t.TempDir(), "out")
	for _, args := range [][]string{
		{"checkpoint", "export", file, "--state", state, "--run", out},
		{"checkpoint", "restore", file, "--state", restored, "--out", again, "--newest"},
	} {
		if code, stdout, stderr := run(t, args...); code != 0 {
			t.Fatalf("%v: exit code %d\n%s%s", args, code, stdout, stderr)
		}
	}
	before, err := coordinator.ReadLedger(restored)
	if err != nil {
		t.Fatal(err)
	}
	o, there := newOperated(t, "--from-site", restored, "--from-run", again), t.TempDir()
	if code, _, stderr := run(t, "checkpoint", "export", filepath.Join(t.TempDir(), "f"), "--state", restored); code != exitFailed || !strings.Contains(stderr, "was carried into cluster") {
		t.Errorf("export of what went on elsewhere: exit code %d\n%s", code, stderr)
	}
	p := start(t, append([]string{"submit", config, "--continue", onlyRun(t, before), "--data", images, "--wait", "--out", there}, o.flags...)...)
	s := o.until("a step", func(s api.Status) bool { return s.Job != nil && s.Job.Done > 0 && s.Job.Epsilon > 0 })
	o.running[s.Leader].strike(syscall.SIGKILL)
	o.running[s.Leader] = start(t, o.args[s.Leader]...) // with --from-site, if it is c1
	if code := p.wait(); code != 0 {
		t.Fatal(code, p.stderr.String())
	}
	export := filepath.Join(t.TempDir(), "ledger.export")
	o.ok("ledger", "export", "--out", export)
	after, err := ledger.Import(read(t, export))
	if err != nil {
		t.Fatal(err)
	}
	if !slices.EqualFunc(after[:len(before)], before, bytes.Equal) {
		t.Error("the cluster's ledger does not begin with the site's")
	}
	view, err := ledger.Verify(after)
	if err != nil {
		t.Fatal(err)
	}
	// The kill may have cost one of the charges that were left.
	if p := view.Runs[0].Phases[1]; !p.Complete || p.Lost != 3 || p.Charges < p.Commits+3 || p.Charges > p.Commits+4 || p.Commits < steps-1 {
		t.Errorf("%d lost, %d charges, %d steps", p.Lost, p.Charges, p.Commits)
	}
	var statement privacy.Statement
	if err := json.Unmarshal(read(t, there, "share", "privacy.json"), &statement); err != nil {
		t.Fatal(err)
	}
	if m := statement.Mechanisms[1]; m.StepsLost == nil || *m.StepsLost != 3 || m.StepsCharged != view.Runs[0].Phases[1].Charges {
		t.Errorf("the statement says %+v", m)
	}
	if code, stdout, stderr := run(t, "ledger", "verify", filepath.Join(there, "share", "privacy.json"), "--ledger", export); code != 0 {
		t.Errorf("verify: exit code %d\n%s%s", code, stdout, stderr)
	}
	if code, _, stderr := o.run("submit", config, "--data", images, "--wait", "--again", "--name", "second", "--out", t.TempDir()); code != 1 || !strings.Contains(stderr, "the budget of the data domain does not allow this run") {
		t.Errorf("a second run on the same images: exit code %d\n%s", code, stderr)
	}
}
