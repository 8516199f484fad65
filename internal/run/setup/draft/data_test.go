package draft

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/inputs/drawn"
)

// TestDraftDeclaresItsReading: a run reads the images that init has counted, and each key that
// follows from the folder is listed as such.
func TestDraftDeclaresItsReading(t *testing.T) {
	t.Parallel()
	dir, rows := t.TempDir(), ""
	for i := range 16 {
		writePNG(t, filepath.Join(dir, "images", fmt.Sprint(i, ".png")), 28, 28, false, uint8(i))
		writePNG(t, filepath.Join(dir, "masks", fmt.Sprint(i, ".png")), 28, 28, false, 0)
		rows += fmt.Sprintf("old/%d.png;%s;%s\n", i, []string{"cat", "dog"}[i%2], []string{"train", "test"}[i/12])
	}
	must(t, os.WriteFile(filepath.Join(dir, "labels.csv"), []byte(rows), 0o644))
	d, err := New(t.Context(), dir, Options{Epsilon: 8, Nominal: unsampled})
	must(t, err)
	train, err := inputs.Train(d.Spec.Data, "")
	if err != nil || train.Len() != 12 || d.Found.Images != 12 || d.Found.TestImages != 4 {
		t.Errorf("%v, %+v\n%s", err, d.Found, d.Content)
	}
	for _, want := range []string{"public: kind, folder, split, table, annotations, ignore,\n  # class_names, transform", "match: name", "no_header: true"} {
		if !strings.Contains(string(d.Content), want) {
			t.Errorf("no %q in\n%s", want, d.Content)
		}
	}
}

func TestDraftScoresOnTestImagesIfTheyAreEnough(t *testing.T) {
	t.Parallel()
	for n, want := range map[int]bool{20: false, 200: true} {
		dir := t.TempDir()
		must(t, dataset.WriteIdx(dir, dataset.Train, drawn.Shapes(1, 300)))
		must(t, dataset.WriteIdx(dir, dataset.Test, drawn.Shapes(2, n)))
		d, err := New(t.Context(), dir, Options{Epsilon: 8, Nominal: 300})
		must(t, err)
		if d.Spec.ScoresTestImages() != want {
			t.Errorf("with %d test images:\n%s", n, d.Content)
		}
	}
}

// TestDraftLeavesNothingLoose: a private run matches by exact paths, in a table or in a manifest.
func TestDraftLeavesNothingLoose(t *testing.T) {
	t.Parallel()
	for spelling, want := range map[string]string{"images/%d.png": "match: exact", "%d": `manifest: "run.manifest.private.csv"`} {
		dir, beside, rows := t.TempDir(), t.TempDir(), "image,label,patient\n"
		for i := range 24 {
			writePNG(t, filepath.Join(dir, "images", fmt.Sprint(i, ".png")), 28, 28, false, uint8(i))
			rows += fmt.Sprintf(spelling+",%s,p%d\n", i, []string{"cat", "dog"}[i%2], i/2)
		}
		must(t, os.WriteFile(filepath.Join(dir, "labels.csv"), []byte(rows), 0o644))
		d, err := New(t.Context(), dir, Options{Epsilon: 8, Nominal: 12, UnitColumn: "patient", Beside: beside, Manifest: "run" + config.ManifestEnding})
		must(t, err)
		train, err := inputs.Train(d.Spec.Data, "")
		must(t, err)
		units, err := inputs.Units(d.Spec.Data, "", train)
		must(t, err)
		if !strings.Contains(string(d.Content), want) || train.Len() != 24 || units.Len() != 12 {
			t.Errorf("%d images of %d units, want %s in\n%s", train.Len(), units.Len(), want, d.Content)
		}
		info, err := os.Stat(filepath.Join(beside, "run"+config.ManifestEnding))
		if (err == nil) != (spelling == "%d") || err == nil && info.Mode().Perm() != 0o600 {
			t.Errorf("rows like %s: the manifest is %v, %v", spelling, info, err)
		}
	}
}
