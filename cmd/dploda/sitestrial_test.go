package main

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dploda/dploda/internal/testkit/testtier"
)

// TestSitesTrial stops it among the proposals and in a private phase, and then lets it end.
func TestSitesTrial(t *testing.T) {
	testtier.Need(t, "makes three whole runs")
	t.Setenv("DPLODA_PRIVACY_EPSILON", "1") // the user's, which would void the approvals
	out := filepath.Join(t.TempDir(), "out")
	for _, moment := range []string{"south$ dploda sites join", "\n  guide\n"} {
		p := start(t, "sites", "trial", "--out", out)
		if !p.until(func() bool { return strings.Contains(p.stdout.String(), moment) }) {
			t.Fatal(p.stdout.String() + p.stderr.String())
		}
		if code, _, stderr := run(t, "sites", "trial", "--out", out); code != exitFailed || !strings.Contains(stderr, "does another trial run") {
			t.Errorf("a second trial in the folder: exit code %d\n%s", code, stderr)
		}
		if code := p.strike(syscall.SIGTERM); code != exitStopped || !strings.Contains(p.stderr.String(), "the same command goes on") {
			t.Fatalf("exit code %d\n%s", code, p.stderr.String())
		}
	}
	p := start(t, "sites", "trial", "--out", out)
	code, said := p.wait(), p.stdout.String()
	if code != 0 || strings.Contains(said, "sites host") || strings.Count(said, "verified") != 3 || !strings.Contains(said, "byte for byte") {
		t.Fatalf("exit code %d\n%s", code, said+p.stderr.String())
	}
	share := func(site, name string) string { return string(read(t, out, site, "run", "share", name)) }
	if share("south", "adapter.safetensors") != share("east", "adapter.safetensors") || share("north", "samples.png") == "" {
		t.Error("the sites' adapters differ, or there is no picture")
	}
	if exists(out, "south", "images", "spiral") || !exists(out, "east", "images", "circle") {
		t.Error("the sites have the same classes")
	}
	for _, v := range p.cmd.Env[len(p.cmd.Env)-2:] { // see startProgram
		if name, folder, _ := strings.Cut(v, "="); exists(folder, "dploda") {
			t.Errorf("the trial has written into the user's %s", name)
		}
	}
}

func TestSitesTrialLeavesAnotherFolderAlone(t *testing.T) {
	out := t.TempDir()
	if err := os.Mkdir(filepath.Join(out, "north"), 0o700); err != nil {
		t.Fatal(err)
	}
	refused(t, exitUsage, out+" holds something else than a trial: name a new folder with --out", "sites", "trial", "--out", out)
}

func TestChaosAtSites(t *testing.T) {
	testtier.Need(t, "makes three whole runs")
	t.Parallel()
	r := chaosRun(t, "--sites", "3", "--faults", "kill", "--duration", "1ns")
	if r.Sites != 3 || r.Kills == 0 || r.Faults["kill relay"] == 0 || r.Charges != r.Steps+r.Lost || r.Artefacts < 9 {
		t.Errorf("%+v", r)
	}
}
