package main

import (
	"fmt"
	"image"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/data/testfiles"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// TestTutorial runs the code blocks of docs/tutorial.md as they stand, with a few generated images in
// place of the download, and with a run that overrides shorten.
// The Python block needs DPLODA_PYTHON, with scikit-learn.
func TestTutorial(t *testing.T) {
	python := os.Getenv("DPLODA_PYTHON")
	if python == "" {
		testtier.Need(t, "trains and samples on the general base")
	}
	t.Parallel()
	root, err := filepath.Abs(filepath.Join("..", ".."))
	if err != nil {
		t.Fatal(err)
	}
	work := t.TempDir()
	writeTintedClasses(t, filepath.Join(work, "cells"), 200)
	env := append(os.Environ(), "XDG_STATE_HOME="+t.TempDir(), "XDG_CACHE_HOME="+t.TempDir(),
		"PYTHONPATH="+filepath.Join(root, "python", "src"),
		"DPLODA_FINETUNE_STEPS=2", "DPLODA_FINETUNE_BATCH=64", "DPLODA_MIXTURE_COMPONENTS=1", "DPLODA_GUIDE_STEPS=5",
		"DPLODA_SAMPLE_IMAGES=32", "DPLODA_SAMPLE_STEPS=2", "DPLODA_EVALUATE_EPOCHS=1")

	want := []string{"2 classes", "wrote run.yaml", "privacy spent", "verified"}
	interpreters := map[string][]string{"sh": {"sh", "-ec"}}
	if python != "" {
		interpreters["python"] = []string{python, "-c"}
		want = append(want, "accuracy on other synthetic images: ")
	}
	var output strings.Builder
	page := string(read(t, root, "docs", "tutorial.md"))
	page = regexp.MustCompile(`--nominal-size \d+`).ReplaceAllString(page, "--nominal-size 1500 --skip-checks noise") // near enough to 400
	_, page, found := strings.Cut(page, "python examples/get_cells.py cells\n```")
	if !found || !exists(root, "examples/get_cells.py") {
		t.Fatal("the tutorial does not get its images from examples/get_cells.py")
	}
	for _, block := range regexp.MustCompile("(?s)```(sh|python)\n(.*?)```").FindAllStringSubmatch(page, -1) {
		interpreter, ok := interpreters[block[1]]
		if !ok {
			continue
		}
		cmd := exec.CommandContext(t.Context(), interpreter[0], interpreter[1], block[2])
		cmd.Dir, cmd.Env = work, env
		said, err := cmd.CombinedOutput()
		t.Logf("%s%s", block[2], said)
		if err != nil {
			t.Fatal(err)
		}
		output.Write(said)
	}
	for _, text := range want {
		if !strings.Contains(output.String(), text) {
			t.Errorf("no command printed %q", text)
		}
	}
	for _, file := range []string{"run/cells/share/report.html", "run/cells/share/PRIVACY.md", "more/samples.npz"} {
		if !exists(work, file) {
			t.Errorf("%s is missing", file)
		}
	}
}

// writeTintedClasses writes noisy images, a red class and a green one. At 24x24 pixels, init downloads no encoder.
func writeTintedClasses(t *testing.T, folder string, perClass int) {
	t.Helper()
	random := rand.New(rand.NewPCG(1, 2))
	for channel, class := range []string{"basophil", "platelet"} {
		if err := os.MkdirAll(filepath.Join(folder, class), 0o700); err != nil {
			t.Fatal(err)
		}
		for i := range perClass {
			m := image.NewRGBA(image.Rect(0, 0, 24, 24))
			for p := range m.Pix {
				switch p % 4 {
				case 3:
					m.Pix[p] = 255
				case channel:
					m.Pix[p] = uint8(160 + random.IntN(64))
				default:
					m.Pix[p] = uint8(random.IntN(64))
				}
			}
			file := testfiles.PNG(t, m)
			if err := os.WriteFile(filepath.Join(folder, class, fmt.Sprint(i, ".png")), file, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
}
