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

// East is killed and comes back from a checkpoint. South loses its run folder, and later withdraws.
func TestSitesFinishARunThatOthersLeave(t *testing.T) {
	testtier.Need(t, "runs three sites")
	t.Parallel()
	all, code := proposeJointRun(t, func(h hospital) []string {
		if h.name == "north" { // the restore costs each phase 4 charges, which must leave enough for a guide
			return append(twoClasses(h), "--set=guide.steps=24")
		}
		return twoClasses(h)
	}, "north", "south", "east")
	north, south, east := all[0], all[1], all[2]
	var running []*process
	for _, h := range all {
		start(t, h.with("sites", "approve", h.path("run.yaml"), code)...).endsWith(0, "approved")
		running = append(running, start(t, h.runs()...))
	}
	running[2].until(func() bool { return east.steps() >= 2 })
	running[2].strike(syscall.SIGKILL)
	for i, h := range all[:2] {
		running[i].says("waiting for site east.*'dploda sites continue .*run.yaml --without east[^']*'")
		running[i].strike(syscall.SIGTERM)
		running[i].wait()
		start(t, h.with("sites", "continue", h.path("run.yaml"), "--without", "east")...).endsWith(0, "north, south go on")
	}
	before := north.steps()
	if err := os.RemoveAll(south.path("run")); err != nil {
		t.Fatal(err)
	}
	stays, leaves := start(t, north.runs()...), start(t, south.runs()...)
	stays.until(func() bool { return north.steps() >= before+3 })
	leaves.strike(syscall.SIGTERM)
	leaves.wait()
	start(t, south.with("sites", "withdraw", south.path("run.yaml"))...).endsWith(0, "has withdrawn")
	stays.endsWith(1, "site south has withdrawn.*--without south")
	start(t, north.with("sites", "continue", north.path("run.yaml"), "--alone")...).endsWith(0, "north goes on alone")

	file := east.path("checkpoint")
	start(t, east.with("checkpoint", "export", file, "--run", east.path("run"))...).endsWith(0, "wrote")
	for _, lost := range []string{"state", "run"} {
		if err := os.RemoveAll(east.path(lost)); err != nil {
			t.Fatal(err)
		}
	}
	start(t, east.with("checkpoint", "restore", file, "--out", east.path("run"), "--lost-charges", "4")...).endsWith(0, "")
	start(t, east.runs()...).endsWith(1, "dploda sites continue .*run.yaml --alone")
	start(t, east.with("sites", "continue", east.path("run.yaml"), "--alone")...).endsWith(0, "east goes on alone")

	for _, h := range all {
		start(t, h.runs()...).endsWith(0, "privacy spent")
		start(t, "ledger", "verify", h.path("run", "share", "privacy.json")).endsWith(0, "verified")
	}
	text := string(read(t, north.path("run", "share", "PRIVACY.md")))
	for _, sites := range []string{"north, east, south", "north, south", "north"} {
		if !strings.Contains(text, "; "+sites+" took part in step") {
			t.Errorf("the statement names no steps of %s:\n%s", sites, text)
		}
	}
}

func TestAClusterGoesOnWithoutASiteThatWithdraws(t *testing.T) {
	testtier.Need(t, "runs a cluster and two other sites")
	t.Parallel()
	cluster := newSite(t, 1, 2, false)
	cluster.ready(1, 2)
	as := func(who string, args ...string) []string {
		return append(args, "--cluster", cluster.address, "--identity", filepath.Join(cluster.folder, who))
	}
	all, code := proposeJointRun(t, func(h hospital) []string {
		if h.name == "east" {
			return as("op", twoClasses(h)...)
		}
		return twoClasses(h)
	}, "north", "south", "east")
	north, south, east := all[0], all[1], all[2]
	for _, h := range all[:2] {
		start(t, h.with("sites", "approve", h.path("run.yaml"), code)...).endsWith(0, "approved")
	}
	start(t, as("op", "sites", "approve", east.path("run.yaml"), code)...).endsWith(0, "approved")
	start(t, as("c1", "sites", "allow", east.path("run.yaml"), code)...).endsWith(0, "may take part")
	submit := as("op", "submit", east.path("run.yaml"), "--wait", "--out", east.path("run"))

	stays, leaves, job := start(t, north.runs()...), start(t, south.runs()...), start(t, submit...)
	leaves.until(func() bool { return south.steps() >= 2 })
	leaves.strike(syscall.SIGKILL)
	leaves.wait()
	start(t, south.with("sites", "withdraw", south.path("run.yaml"))...).endsWith(0, "has withdrawn")
	stays.endsWith(1, "site south has withdrawn")
	job.endsWith(1, "site south has withdrawn")
	start(t, north.with("sites", "continue", north.path("run.yaml"), "--without", "south")...).endsWith(0, "dploda run")
	start(t, as("op", "sites", "continue", east.path("run.yaml"), "--without", "south")...).endsWith(0, "dploda submit")
	for _, p := range []*process{start(t, north.runs()...), start(t, submit...)} {
		p.endsWith(0, "privacy spent")
	}
	start(t, as("op", "ledger", "export", "--out", east.path("run", "share", "ledger.export"))...).endsWith(0, "")
	start(t, "ledger", "verify", east.path("run", "share", "privacy.json")).endsWith(0, "north, east took part in")
	if file := "run/share/adapter.safetensors"; !bytes.Equal(read(t, east.path(file)), read(t, north.path(file))) {
		t.Error("the cluster has another model than north")
	}
}

func TestContinueWritesOnlyOtherSitesIntoTheConfig(t *testing.T) {
	t.Parallel()
	h := hospital{t, "south", t.TempDir()}
	text := `data: {kind: folder, folder: images, class_names: [cyst], nominal_size: 400}
privacy: {domain: scans, epsilon: 3, delta: 1e-5}
sites: # kept
  run: ` + strings.Repeat("ab", 16) + `
  group_key: ` + strings.Repeat("cd", 32) + `
  relay: ws://127.0.0.1:1
  self: south
  trusted: 3
  roster: [{name: "1.0", key: a, units: 100}, {name: south, key: b, units: 400}, {name: east, key: c, units: 300},
    {name: west, key: d, units: 200}]
  classes: [cyst]
`
	if err := os.WriteFile(h.path("run.yaml"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	approve := func(flags ...string) *process {
		return start(t, append([]string{"sites", "continue", h.path("run.yaml")}, flags...)...)
	}
	approve().endsWith(2, "--without")
	approve("--without", "south").endsWith(2, "the other sites of this run are 1.0, east, west")
	approve("--without", "west").endsWith(0, `(?s)80 % of the run's units.*adds 1/2 of`)
	approve("--without", "1.0").endsWith(0, "south, east go on without 1.0, west")
	if got := read(t, h.path("run.yaml")); !bytes.Contains(got, []byte(`["1.0","west"]`)) || !bytes.Contains(got, []byte("# kept")) {
		t.Errorf("the config is\n%s", got)
	}
}
