package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/dploda/dploda/internal/command/compare"
	"github.com/dploda/dploda/pipeline/results"
)

// clinic is a folder with 60 patients of two images each, a ledger, and the config of a short run.
type clinic struct{ folder, config, state string }

// newClinic takes further keys of the config's section data, and further lines of the config.
func newClinic(t *testing.T, unit, data, lines string) clinic {
	folder := t.TempDir()
	c := clinic{folder, filepath.Join(folder, "run.yaml"), "--state=" + filepath.Join(folder, "state")}
	random := rand.NewChaCha8([32]byte{})
	for i := range 120 {
		pixels := make([]byte, 8*8)
		random.Read(pixels)
		c.write(t, fmt.Sprintf("data/%c/p%d/%d.pgm", 'a'+i/2%2, i/2, i), "P5 8 8 255\n"+string(pixels))
	}
	c.write(t, "run.yaml", fmt.Sprintf(`
data: {kind: folder, folder: %q, paths: CLASS/*/*, class_names: [a, b], nominal_size: 60, %s}
privacy: {domain: clinic, epsilon: 2}
direct: {image: [1, 8, 8]}
finetune: {batch: 20, steps: 3}
score: {held_out: 0.3, parallel: true, epsilon: 1}
workers: {threads: 1}
%s`, filepath.Join(folder, "data"), data, lines))
	succeeds(t, "domain", "register", "clinic", "--epsilon=10", "--delta=1e-5", "--unit="+unit, c.state)
	return c
}

func (c clinic) write(t *testing.T, name, content string) {
	path := filepath.Join(c.folder, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
}

func (c clinic) remove(t *testing.T, name string) {
	if err := os.RemoveAll(filepath.Join(c.folder, name)); err != nil {
		t.Fatal(err)
	}
}

// interrupt starts a command, and stops it once a run in the folders that match a pattern has taken a step.
func interrupt(t *testing.T, pattern string, command ...string) string {
	p := start(t, command...)
	var folder string
	stepped := p.until(func() bool {
		files, _ := filepath.Glob(filepath.Join(pattern, "metrics.jsonl"))
		for _, file := range files {
			info, err := os.Stat(file)
			if err == nil && info.Size() > 0 && !exists(filepath.Dir(file), "share", "report.json") {
				folder = filepath.Dir(file)
				return true
			}
		}
		return false
	})
	if !stepped {
		t.Fatal(p.stderr.String())
	}
	p.strike(syscall.SIGINT)
	return folder
}

func TestTheBoardReadsThePageThatTheShareWillHave(t *testing.T) {
	t.Parallel()
	c := newClinic(t, "image", "protects: person, skip_checks: [people, noise]", "owner: St <Anne>\ncontact: a@example.org\nlicence: CC0\nwithdrawal: Write to us.")
	succeeds(t, "plan", c.config, "--measure=false", "--epsilon=1", c.state)
	out := filepath.Join(c.folder, "out")
	succeeds(t, "run", c.config, "--out", out, c.state)
	succeeds(t, "ledger", "verify", filepath.Join(out, "share", "privacy.json"))
	promise := regexp.MustCompile(`(?s)<dt>Owner.*<h2>What it is good for`)
	planned := promise.Find(read(t, filepath.Join(c.folder, "run.board.html")))
	shared := promise.Find(read(t, filepath.Join(out, "share", results.PageFile)))
	if !bytes.Equal(planned, shared) {
		t.Errorf("the plan says\n%s\nand the share\n%s", planned, shared)
	}
	for _, want := range []string{"St &lt;Anne&gt;", "a@example.org", "CC0", "Write to us.", "not each person", "for 20 images", "a person who counts several times", "ε = 10 together"} {
		if !bytes.Contains(planned, []byte(want)) {
			t.Errorf("the page lacks %q:\n%s", want, planned)
		}
	}
}

const patientsInFolders = "protects: person, unit_folder: 1, skip_checks: [noise]"

func TestASweepOutlivesAWithdrawalAndAClosedCell(t *testing.T) {
	t.Parallel()
	c := newClinic(t, "group", patientsInFolders, "")
	out := filepath.Join(c.folder, "sweep")
	sweep := []string{"compare", c.config, "--sweep=finetune.steps=5000,3", "--seeds=[42]", "--measure=false", "--out", out, c.state}
	cell := interrupt(t, filepath.Join(out, "cells", "*"), sweep...)
	var identity struct {
		Run [16]byte `json:"run_id"`
	}
	if err := json.Unmarshal(read(t, filepath.Join(cell, "private", "identity.json")), &identity); err != nil {
		t.Fatal(err)
	}
	succeeds(t, "ledger", "close", fmt.Sprintf("%x", identity.Run), c.state)

	refusedForItsImages := func(why string) {
		if code, _, stderr := run(t, sweep...); code != exitFailed || !strings.Contains(stderr, "dploda domain withdraw") {
			t.Errorf("%s: exit code %d\n%s", why, code, stderr)
		}
	}
	c.remove(t, "data/b/p3")
	refusedForItsImages("a patient is gone who has not withdrawn")
	succeeds(t, "domain", "withdraw", "clinic", "--id=p3", c.state)
	c.write(t, "data/a/p99/0.pgm", "P5 8 8 255\n"+strings.Repeat("0z", 32))
	refusedForItsImages("a patient is new")
	c.remove(t, "data/a/p99")

	c.write(t, "sweep/share/real.pgm", "a real image")
	succeeds(t, sweep...)
	succeeds(t, "ledger", "verify", filepath.Join(out, "share", "privacy.json"))
	var r compare.Results
	if err := json.Unmarshal(read(t, filepath.Join(out, "share", compare.ResultsFile)), &r); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(r.Rows[0].Problem, "of 5000 steps") || r.Rows[1].Seeds[0].EndedShort != nil || r.Rows[1].Seeds[0].Seed != 42 {
		t.Errorf("%+v", r.Rows)
	}
	report := string(read(t, filepath.Join(cell, "share", "report.json")))
	if !strings.Contains(report, `"history": {}`) || !strings.Contains(report, `"seconds": {}`) {
		t.Errorf("the share tells that its run was stopped:\n%s", report)
	}
	if page := read(t, filepath.Join(cell, "share", results.PageFile)); !bytes.Contains(page, []byte("Each person is protected")) {
		t.Errorf("persons that were checked are not said to be protected:\n%s", page)
	}
}

func TestRepeatedSeedsAreNotTakenForTheirNumber(t *testing.T) {
	t.Parallel()
	if code, _, stderr := run(t, "compare", "run.yaml", "--seeds=42", "--seeds=43"); code != exitUsage || !strings.Contains(stderr, "it takes one value") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

func TestVersionAsAFlag(t *testing.T) {
	t.Parallel()
	_, want, _ := run(t, "version")
	if code, got, _ := run(t, "--version"); code != 0 || got != want || !strings.HasPrefix(got, "dploda ") {
		t.Errorf("exit code %d: %q", code, got)
	}
}

func TestPlanJudgesTheRunThatTheConfigDescribes(t *testing.T) {
	t.Parallel()
	c := newClinic(t, "group", patientsInFolders, "")
	plan := func(wants ...string) {
		t.Helper()
		_, said, stderr := run(t, "plan", c.config, "--measure=false", "--epsilon=1.5", c.state)
		said += stderr + string(read(t, filepath.Join(c.folder, "run.board.html")))
		for _, want := range wants {
			if !strings.Contains(said, want) {
				t.Errorf("plan and its page lack %q:\n%s", want, said)
			}
		}
	}
	succeeds(t, "run", c.config, "--out", filepath.Join(c.folder, "out"), c.state)
	plan("would be admitted", "has begun or finished already", "1 earlier run on these images, with ε = ")
	c.write(t, "run.yaml", strings.Replace(string(read(t, c.config)), "epsilon: 2", "epsilon: 11", 1))
	plan("own ε of 11, data domain clinic: this run would be refused", "has not begun", "As things stand, the run would be refused")
	if code, _, stderr := run(t, "run", c.config, "--out", filepath.Join(c.folder, "more"), c.state); code != exitFailed {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

func TestOnlyWhatTheRunWroteIsOfferedForPublishing(t *testing.T) {
	t.Parallel()
	c := newClinic(t, "group", patientsInFolders, "")
	out := filepath.Join(c.folder, "out")
	share := filepath.Join(out, "share")
	command := []string{"run", c.config, "--out", out, c.state}
	expect := func(wantCode int, want string, words ...string) {
		t.Helper()
		if code, stdout, stderr := run(t, words...); code != wantCode || !strings.Contains(stdout+stderr, want) {
			t.Errorf("%v: exit code %d, or no %q:\n%s%s", words, code, want, stdout, stderr)
		}
	}
	succeeds(t, command...)
	c.write(t, "out/share/images/real.pgm", "a real image")
	expect(exitFailed, "figures agree with the ledger, but", "ledger", "verify", share)
	expect(0, "NOT YET", "inspect", out)
	expect(0, "set-aside", command...)
	succeeds(t, "ledger", "verify", share)
	if !exists(out, "private", "set-aside", "images", "real.pgm") {
		t.Error("the owner's file is lost")
	}
	c.write(t, "out/share/README.md", "a real image")
	expect(exitFailed, "do not publish", command...)
	c.remove(t, "out/share/README.md")
	expect(0, "NOT YET", command...)
}
