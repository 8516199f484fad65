package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/device/cuda/emulation"
)

// asProgram makes the test binary gpucheck itself.
const asProgram = "GPUCHECK_TEST_PROGRAM"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		main()
		return
	}
	os.Exit(m.Run())
}

// TestLinks: the binary has no business with servers, plots or data bases.
func TestLinks(t *testing.T) {
	emulation.NeedModule(t)
	cmd := exec.Command("go", "list", "-deps", "-tags", "cuda", ".")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	for pkg := range strings.Lines(string(out)) {
		pkg = strings.TrimSpace(pkg)
		for _, heavy := range []string{"nats", "raft", "plot", "cobra", "prometheus", "dploda/internal/run/runner", "dploda/internal/cluster/api"} {
			if strings.Contains(pkg, heavy) {
				t.Errorf("gpucheck links %s", pkg)
			}
		}
	}
}

func TestFlags(t *testing.T) {
	o, err := parse([]string{"--skip", "torch", "--limit", "90s"})
	if err != nil || len(o.stages) != len(stages)-1 || o.stages[0].limit != 90*time.Second {
		t.Errorf("%+v, %v", o, err)
	}
	o, err = parse([]string{"--only", "speed,find", "--limit", "speed=7m"})
	if err != nil || len(o.stages) != 2 || o.stages[0].name != "find" || o.stages[1].limit != 7*time.Minute {
		t.Errorf("%+v, %v", o, err)
	}
	for args, want := range map[string]string{
		"--only=fast": `no stage "fast"`, "--limit=soon": `"soon" is no time`, "--limit=fast=2m": `no stage "fast"`,
		"--precision=fp16": "bf16, f32 or f32-simt", "more": "flags only",
	} {
		if _, err := parse([]string{args}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", args, err, want)
		}
	}
}

// TestNoNumbers: a GPU that computes NaN is told as what it is, and so are the figures'
// text.
func TestNoNumbers(t *testing.T) {
	a := agreement{Error: math.NaN()}
	r := check{"step", func(*testbed) (any, string, error) {
		return a, a.String(), errors.New("the sum is not the processor's")
	}}.do(nil)
	if r.Error != "the sum is not the processor's" || r.Text != a.String() {
		t.Errorf("%+v", r)
	}
	if _, err := json.Marshal(r); err != nil {
		t.Error(err)
	}
	if r = (check{"speed", func(*testbed) (any, string, error) { return a, "", nil }}).do(nil); !strings.Contains(r.Error, "NaN") {
		t.Errorf("%+v passes", r)
	}
}

// TestFind: a GPU whose kernels fail in one precision may do well in the other, so the rest
// runs; without a GPU it has nothing to run on.
func TestFind(t *testing.T) {
	script := filepath.Join(t.TempDir(), "child")
	if err := os.WriteFile(script, []byte(`#!/bin/sh
case "$2" in
*find:0) echo "{\"check\":\"GPU\",\"error\":\"$1\"}" ;;
esac
exit 1
`), 0o755); err != nil {
		t.Fatal(err)
	}
	for failure, want := range map[string]int{"": 2, "no GPU": 1} {
		o := &options{stages: []stage{
			{name: "find", limit: time.Minute, each: time.Minute, checks: findChecks},
			{name: "step", limit: time.Minute, each: time.Minute, checks: func(*options) []check { return []check{{name: "a step"}} }},
		}}
		p := newParent(script, []string{failure}, o, io.Discard)
		if err := p.run(context.Background()); err == nil || len(p.document.Stages) != want {
			t.Errorf("after %q: %v, %d stages", failure, err, len(p.document.Stages))
		}
	}
}

// TestParent: a check that fails, crashes or hangs is told, and the rest run. The record
// has each at once, for whoever lends the machine may end gpucheck. The processes are
// scripts.
func TestParent(t *testing.T) {
	script := filepath.Join(t.TempDir(), "child")
	if err := os.WriteFile(script, []byte(`#!/bin/sh
case "$1" in
*:0) echo "the driver speaks"; echo '{"check":"fine"}'; echo '{"check":"fails","error":"wrong"}'; exit 1 ;; # as one whose GPU is lost
*:2) printf 'panic: oh\nmore\n' >&2; exit 2 ;;
*:3) exec sleep 60 ;;
*:4) echo "{\"check\":\"last\",\"text\":\"$(grep -c '"check"' "$0.json") recorded\"}"; echo '{"check":"idle","not_run":true}' ;;
esac
`), 0o755); err != nil {
		t.Fatal(err)
	}
	s := stage{name: "test", limit: time.Minute, each: 500 * time.Millisecond, checks: func(*options) []check {
		return []check{{name: "fine"}, {name: "fails"}, {name: "crashes"}, {name: "hangs"}, {name: "last"}, {name: "idle"}}
	}}
	p := newParent(script, nil, &options{json: script + ".json"}, io.Discard)
	r := p.stage(context.Background(), s)
	var got []string
	for _, c := range r.Checks {
		got = append(got, c.Check+" "+c.Text+c.Error)
	}
	want := []string{"fine ", "fails wrong", "crashes panic: oh\nmore (exit status 2)", "hangs no end after 500ms", "last 4 recorded", "idle "}
	if strings.Join(got, "|") != strings.Join(want, "|") || r.Failed != 3 || r.passed() != 2 || !slices.Equal(r.NotRun, []string{"idle"}) {
		t.Errorf("got %q, %+v", got, r)
	}
	s.limit, s.each = 300*time.Millisecond, time.Minute
	if r = p.stage(context.Background(), s); len(r.NotRun) == 0 || r.Failed > 2 {
		t.Errorf("out of time: %+v", r)
	}
}
