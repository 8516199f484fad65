package main

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/method/stored"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// movable is a folder with all that a run on private images needs, and its config.
func movable(t *testing.T) string {
	t.Helper()
	folder := filepath.Join(t.TempDir(), "first-place")
	config := filepath.Join(folder, "run.yaml")
	text := strings.Replace(string(read(t, "testdata", "private.yaml")), "kind: idx,", "kind: idx, folder: images,", 1) + "base: bases/tiny\n"
	err := errors.Join(os.CopyFS(filepath.Join(folder, "images"), os.DirFS(privateImages(t, 11))),
		os.CopyFS(filepath.Join(folder, "bases", "tiny"), os.DirFS("testdata/base")), os.WriteFile(config, []byte(text), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	register(t, filepath.Join(folder, "state"), "patients")
	return folder
}

func runAt(folder string) []string {
	return []string{"run", filepath.Join(folder, "run.yaml"), "--state", filepath.Join(folder, "state"), "--out", filepath.Join(folder, "run", "it")}
}

// TestMovingHouse stops a run, copies and moves its site, and goes on; and moves it again once the
// run is complete. Its ledger goes on in one place, its results in all.
func TestMovingHouse(t *testing.T) {
	testtier.Need(t, "runs the whole program many times")
	t.Parallel()
	first := movable(t)
	disturb(t, filepath.Join(first, "run", "it"), runAt(first), released(mixtureSteps+1))

	parent := t.TempDir()
	second, copied := filepath.Join(parent, "second-place"), filepath.Join(parent, "copied")
	if err := os.CopyFS(copied, os.DirFS(first)); err != nil {
		t.Fatal(err)
	}
	state := filepath.Join(copied, "state")
	isCopy := state + " is a copy of the state folder " + filepath.Join(first, "state") + ", which is still there, and neither would count what the other one spends: " +
		"a ledger is moved, never copied; go on with the one that was used last, and rename the other one"
	refused(t, exitFailed, isCopy, runAt(copied)...)
	refused(t, exitFailed, isCopy, "coordinator", "--identity", "none", "--state", filepath.Join(parent, "cluster"), "--init", "--from-site", state)
	if code, _, stderr := run(t, "domain", "show", "--state", state); code != 0 {
		t.Errorf("a copied ledger cannot be read: %s", stderr)
	}

	half := filepath.Join(parent, "half")
	identity := filepath.Join(half, "run", "it", "private", "identity.json")
	if err := errors.Join(os.CopyFS(half, os.DirFS(first)), os.Remove(identity)); err != nil {
		t.Fatal(err)
	}
	refused(t, exitFailed, identity+" is missing, by which the ledger knows this run: bring it back, or begin a new run with another --out", runAt(half)...)

	if err := os.Rename(first, second); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := run(t, runAt(second)...); code != 0 {
		t.Fatalf("it does not go on where it was moved: exit code %d\n%s", code, stderr)
	}

	third := filepath.Join(t.TempDir(), "third-place")
	if err := os.CopyFS(third, os.DirFS(second)); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(second); err != nil {
		t.Fatal(err)
	}
	code, stdout, stderr := run(t, runAt(third)...)
	if code != 0 || !strings.Contains(stderr, "is complete: read ") || !strings.Contains(stdout, "look at ") {
		t.Errorf("the complete run: exit code %d\n%s%s", code, stderr, stdout)
	}
	out := filepath.Join(third, "run", "it")
	for _, from := range []string{out, filepath.Join(out, "share")} {
		drawn := filepath.Join(t.TempDir(), "drawn")
		if code, _, stderr := run(t, "sample", "--own", "--run", from, "--out", drawn); code != 0 {
			t.Fatalf("sample --run %s: exit code %d\n%s", from, code, stderr)
		}
		sameFile(t, filepath.Join(out, "share", "samples.npz"), filepath.Join(drawn, "samples.npz"))
	}
	if code, _, stderr := run(t, "export", "--format", "check", "--run", out, "--out", filepath.Join(third, "check")); code != 0 {
		t.Errorf("export: exit code %d\n%s", code, stderr)
	}
	mark := filepath.Join(out, "run.json")
	ours := read(t, mark)
	if err := os.WriteFile(mark, bytes.Replace(ours, []byte(`"format":1`), []byte(`"format":7`), 1), 0o600); err != nil {
		t.Fatal(err)
	}
	newer := mark + " was made by another version of dploda: its format is 7, this program's is 1"
	refused(t, exitFailed, newer, runAt(third)...)
	refused(t, exitFailed, newer, "sample", "--run", out, "--out", filepath.Join(third, "drawn"))
	refused(t, exitFailed, newer, "inspect", out)
	if err := os.WriteFile(mark, ours, 0o600); err != nil {
		t.Fatal(err)
	}
	tellsNoPlace(t, filepath.Join(out, "share"), "-place", "bases/tiny")

	text := bytes.Replace(read(t, third, "run.yaml"), []byte("folder: images"), []byte("folder: moved"), 1)
	if err := errors.Join(os.Rename(filepath.Join(third, "images"), filepath.Join(third, "moved")), os.WriteFile(filepath.Join(third, "run.yaml"), text, 0o600)); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := run(t, runAt(third)...); code != 0 {
		t.Errorf("the complete run, its images under another name: exit code %d\n%s", code, stderr)
	}
	if err := errors.Join(os.RemoveAll(filepath.Join(third, "moved")), os.CopyFS(filepath.Join(third, "moved"), os.DirFS(privateImages(t, 12)))); err != nil {
		t.Fatal(err)
	}
	weights := filepath.Join(third, "bases", "tiny", "diffusion_pytorch_model.safetensors")
	base := read(t, weights)
	other := bytes.Clone(base)
	other[len(other)-3] ^= 1
	if err := os.WriteFile(weights, other, 0o600); err != nil {
		t.Fatal(err)
	}
	refused(t, exitFailed, out+" holds a complete run on another base ("+filepath.Join(out, "config.yaml")+"); choose another folder with --out", runAt(third)...)
	if err := os.WriteFile(weights, base, 0o600); err != nil {
		t.Fatal(err)
	}
	refused(t, exitFailed, "the images, or their units, are not those that this run began with; restore the data folder, or begin a new run with another --out. "+stored.MisreadRemedy, runAt(third)...)
}

// tellsNoPlace looks for parts of paths in all files of a folder.
func tellsNoPlace(t *testing.T, folder string, parts ...string) {
	t.Helper()
	err := filepath.WalkDir(folder, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content := read(t, path)
		for _, part := range parts {
			if bytes.Contains(content, []byte(part)) {
				t.Errorf("%s has %q", path, part)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
