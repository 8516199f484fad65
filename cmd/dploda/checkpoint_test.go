package main

import (
	"bytes"
	"encoding/json"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
)

// TestALostClusterGoesOn kills a private run, loses its ledger, its secret and its
// run folder, and goes on from an exported checkpoint in new folders. What may have
// been spent after the checkpoint is counted, and the statement says so.
func TestALostClusterGoesOn(t *testing.T) {
	testtier.Need(t, "runs the whole program many times")
	t.Parallel()
	images, state, out := privateImages(t, 11), t.TempDir(), t.TempDir()
	register(t, state, "patients")
	command := []string{"run", "testdata/private.yaml", "--data", images, "--state", state, "--out", out}
	disturb(t, out, command, released(mixtureSteps+4))
	oldSecret, err := filepath.Glob(filepath.Join(state, "[0-9a-f]*.key"))
	if err != nil || len(oldSecret) != 1 {
		t.Fatalf("%v, %v", oldSecret, err)
	}
	secret := read(t, oldSecret[0])
	for _, lost := range []string{filepath.Join(state, "ledger"), oldSecret[0]} {
		if err := os.RemoveAll(lost); err != nil {
			t.Fatal(err)
		}
	}
	checkTensors(t, state)
	for want, args := range map[int][]string{exitOK: {"list"}, exitFailed: {"verify", "--json"}} {
		code, stdout, stderr := run(t, append(append([]string{"checkpoint"}, args...), "--state", state)...)
		if code != want || !strings.Contains(stdout, "finetune") || !strings.Contains(stdout, "is lost") {
			t.Errorf("%v: exit code %d\n%s%s", args, code, stdout, stderr)
		}
	}
	file := filepath.Join(t.TempDir(), "saved")
	code, stdout, stderr := run(t, "checkpoint", "export", file, "--state", state, "--run", out, "--json")
	var exported statedir.CheckpointFile
	if err := json.Unmarshal([]byte(stdout), &exported); code != 0 || err != nil || exported.Phase != "finetune" {
		t.Fatalf("exit code %d, %v\n%s%s", code, err, stdout, stderr)
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file has the mode %v, %v", info.Mode(), err)
	}
	if strings.Contains(string(read(t, file)), string(secret)) {
		t.Error("the run's secret is in the file")
	}
	if code, stdout, stderr := run(t, "inspect", file); code != 0 || !strings.Contains(stdout, "an exported checkpoint, whole") || !strings.Contains(stdout, "3 charges of finetune") {
		t.Errorf("inspect: exit code %d\n%s%s", code, stdout, stderr)
	}
	if code, _, stderr := run(t, "checkpoint", "restore", file, "--state", filepath.Join(t.TempDir(), "new")); code != exitUsage || !strings.Contains(stderr, "--newest") {
		t.Errorf("nothing said of what was lost: exit code %d\n%s", code, stderr)
	}
	for _, c := range []struct {
		flags       []string
		lost, steps int
	}{
		{[]string{"--newest"}, 3, 8},
		{[]string{"--lost-charges", "7"}, 7, max(exported.Step, min(8, exported.Step+11-exported.Charges-7))},
	} {
		t.Run(strings.Join(c.flags, " "), func(t *testing.T) {
			folder := t.TempDir()
			state, out := filepath.Join(folder, "state"), filepath.Join(folder, "out")
			args := append([]string{"checkpoint", "restore", file, "--state", state, "--out", out}, c.flags...)
			if code, stdout, stderr := run(t, args...); code != 0 || !strings.Contains(stdout, "lost charges counted") || !strings.Contains(stdout, "a run that began after this checkpoint is counted nowhere") || !strings.Contains(stdout, "overwrite "+filepath.Base(oldSecret[0])) {
				t.Fatalf("exit code %d\n%s%s", code, stdout, stderr)
			}
			if code, _, stderr := run(t, args...); code != exitFailed || !strings.Contains(stderr, "empty or new folder") {
				t.Errorf("restored over a state: exit code %d\n%s", code, stderr)
			}
			key, _ := filepath.Glob(filepath.Join(state, "[0-9a-f]*.key"))
			if len(key) != 1 || string(read(t, key[0])) == string(secret) {
				t.Fatalf("the secret is not a new one: %v", key)
			}
			command := []string{"run", "testdata/private.yaml", "--data", images, "--state", state, "--out", out}
			p := start(t, command...) // once more disturbed
			p.until(func() bool { return storedIn(state, "finetune", 1).now(out) })
			p.strike(syscall.SIGKILL)
			if code, _, stderr := run(t, command...); code != 0 {
				t.Fatalf("exit code %d\n%s", code, stderr)
			}
			checkRestored(t, out, c.lost, c.steps)
		})
	}
}

// The manual's recovery, with a config of init. The run stops because its connection closes: first the reader of its
// output goes, and later its terminal.
func TestInitsRunIsRestored(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	at := func(name string) string { return filepath.Join(folder, name) }
	succeed := func(args ...string) {
		t.Helper()
		if code, stdout, stderr := run(t, args...); code != 0 {
			t.Fatalf("%v: exit code %d\n%s%s", args, code, stdout, stderr)
		}
	}
	succeed("init", privateImages(t, 11), "--name", "patients", "--nominal-size", "300", "--method", "loda", "--size", "8", "--skip-checks", "noise", "--out", at("run.yaml"))
	text := regexp.MustCompile(`(?m)^(finetune|sample|adapter|evaluate):.*`).ReplaceAllString(string(read(t, at("run.yaml"))), "")
	text += "finetune: {steps: 150, batch: 1}\nsample: {images: 2, steps: 1}\nadapter: {targets: [conv_out]}\nevaluate: {classifiers: []}\n"
	for name, text := range map[string]string{"run.yaml": text, "other.yaml": text + "seed: 2\n"} {
		if err := os.WriteFile(at(name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	register(t, at("state"), "patients")
	command := []string{"run", at("run.yaml"), "--state", at("state"), "--out", at("out")}
	piped := startProgram(t, "bash", append([]string{"-c", `set -o pipefail; dploda "$@" --json 2>&1 | grep -q '"done":1,'`, "-"}, command...)...)
	if code := piped.wait(); code != exitStopped {
		t.Fatalf("without a reader the exit code is %d", code)
	}
	hangUps := make(chan os.Signal, 1)
	signal.Notify(hangUps, syscall.SIGHUP) // or, under nohup, the program would inherit that the signal is ignored
	defer signal.Stop(hangUps)
	p := start(t, command...)
	p.until(func() bool { return strings.Contains(p.stderr.String(), "\nfinetune") })
	p.cmd.Process.Signal(syscall.SIGHUP)
	if code := p.strike(syscall.SIGHUP); code != exitStopped {
		t.Fatalf("after two hang-ups the exit code is %d\n%s", code, p.stderr.String())
	}
	succeed("checkpoint", "verify", "--state", at("state"))
	succeed("checkpoint", "export", at("backup"), "--state", at("state"))
	succeed("checkpoint", "restore", at("backup"), "--state", at("restored"), "--out", at("new"), "--newest")
	if code, _, stderr := run(t, "run", at("other.yaml"), "--state", at("restored"), "--out", at("new")); code == 0 || !strings.Contains(stderr, "another config") {
		t.Errorf("with another config: exit code %d\n%s", code, stderr)
	}
	if !bytes.Equal(read(t, at("new"), "config.yaml"), read(t, at("out"), "config.yaml")) {
		t.Error("the tuned values are not restored")
	}
	succeed("run", at("run.yaml"), "--state", at("restored"), "--out", at("new"))
	succeed("ledger", "verify", at("new/share/privacy.json"))
}

// checkTensors reads what a checkpoint has for other programs.
func checkTensors(t *testing.T, state string) {
	t.Helper()
	paths, _ := filepath.Glob(filepath.Join(state, "runs", "*", "*", "checkpoints", "*.dploda"))
	seen := map[string]bool{}
	for _, path := range paths {
		sections, err := checkpoint.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range sections {
			if filepath.Ext(s.Name) != ".safetensors" {
				continue
			}
			tensors, metadata, err := safetensors.Decode(s.Data)
			if err != nil || len(tensors) < 2 || len(metadata) == 0 {
				t.Errorf("%s of %s: %d tensors, %v, %v", s.Name, path, len(tensors), metadata, err)
			}
			seen[s.Name] = true
		}
	}
	if !seen["average.safetensors"] || !seen["weights.safetensors"] || !seen["mixture.safetensors"] {
		t.Errorf("the checkpoints have %v", seen)
	}
}

func checkRestored(t *testing.T, out string, lost, steps int) {
	t.Helper()
	events, err := ledger.Import(read(t, out, "private", "ledger.export"))
	if err != nil {
		t.Fatal(err)
	}
	view, err := ledger.Verify(events)
	if err != nil {
		t.Fatal(err)
	}
	p := view.Runs[0].Phases[1]
	charges := 0
	for _, raw := range events {
		if e, _ := ledger.Decode(raw); e != nil {
			if _, ok := e.(ledger.Charge); ok {
				charges++
			}
		}
	}
	// A kill after the restore may have cost one of the charges that were left.
	if !p.Complete || p.Lost != lost || p.Commits > steps || p.Commits < steps-1 || p.Charges+view.Runs[0].Phases[0].Charges != charges+lost {
		t.Errorf("%d lost, %d charges, %d of %d steps, %d charges in the ledger", p.Lost, p.Charges, p.Commits, steps, charges)
	}
	var s privacy.Statement
	if err := json.Unmarshal(read(t, out, "share", "privacy.json"), &s); err != nil {
		t.Fatal(err)
	}
	if m := s.Mechanisms[1]; m.StepsLost == nil || *m.StepsLost != lost || m.StepsCharged != p.Charges || *m.StepsReleased != p.Commits {
		t.Errorf("the statement says %+v", m)
	}
	if text := string(read(t, out, "share", "PRIVACY.md")); !strings.Contains(text, "were counted after the restore") {
		t.Errorf("PRIVACY.md says nothing of the restore:\n%s", text)
	}
	var report results.Report
	if err := json.Unmarshal(read(t, out, "share", "report.json"), &report); err != nil || report.Steps != p.Commits || (report.StepsPlanned == 8) != (p.Commits < 8) {
		t.Errorf("the report says %d of %d steps, %v", report.Steps, report.StepsPlanned, err)
	}
	if !exists(out, "share", "adapter.safetensors") {
		t.Error("there is no adapter")
	}
	if code, stdout, stderr := run(t, "ledger", "verify", filepath.Join(out, "share", "privacy.json")); code != 0 {
		t.Errorf("verify: exit code %d\n%s%s", code, stdout, stderr)
	}
}

// TestCheckpointsThatAreNoHelp: what is damaged is said, and nothing is made of it.
func TestCheckpointsThatAreNoHelp(t *testing.T) {
	t.Parallel()
	state := t.TempDir()
	if code, _, stderr := run(t, "checkpoint", "verify", "--state", state); code != exitFailed || !strings.Contains(stderr, "no checkpoint is whole") {
		t.Errorf("exit code %d\n%s", code, stderr)
	}
	if code, _, stderr := run(t, "checkpoint", "export", filepath.Join(t.TempDir(), "f"), "--state", state); code != exitFailed || !strings.Contains(stderr, "there is no whole checkpoint in") {
		t.Errorf("exit code %d\n%s", code, stderr)
	}
	for name, content := range map[string]string{"empty": "", "another": "dploda sections 1\n", "cut": "dploda checkpoint bundle 1\nxxx"} {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		target := filepath.Join(t.TempDir(), "new")
		code, _, stderr := run(t, "checkpoint", "restore", path, "--state", target, "--newest")
		if code != exitFailed || !strings.Contains(stderr, path+": ") || exists(target) {
			t.Errorf("%s: exit code %d\n%s", name, code, stderr)
		}
	}
}
