package inputs

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/inputs/config"
)

// TestFolderIsHereOrBesideTheConfig: a config may be given from anywhere, and who is refused
// learns where the images were looked for.
func TestFolderIsHereOrBesideTheConfig(t *testing.T) {
	root := t.TempDir()
	project, here := filepath.Join(root, "project"), filepath.Join(root, "here")
	file := filepath.Join(project, "run.yaml")
	err := errors.Join(os.MkdirAll(filepath.Join(project, "pets"), 0o700), os.Mkdir(here, 0o700),
		os.WriteFile(file, []byte("name: pets\ndata: {kind: folder, folder: pets, nominal_size: 60000, class_names: [a, b]}\nprivacy: {domain: pets}\n"), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(here)
	spec, err := config.LoadRun(file)
	if err != nil {
		t.Fatal(err)
	}
	found := func(folder, want string) {
		t.Helper()
		if got, err := Folder(spec.Data, folder); err != nil || got != want {
			t.Errorf("found %s, %v, want %s", got, err, want)
		}
	}
	found("", filepath.Join(project, "pets"))
	found("pets", filepath.Join(here, "pets")) // --data is relative to here alone
	if err := os.Rename(filepath.Join(project, "pets"), filepath.Join(here, "pets")); err != nil {
		t.Fatal(err)
	}
	found("", filepath.Join(here, "pets"))
	spec.Data.Folder = "dogs"
	_, err = Folder(spec.Data, "")
	if want := "there is no folder " + filepath.Join(here, "dogs") + ", nor " + filepath.Join(project, "dogs") + " beside the config"; err == nil || !strings.HasPrefix(err.Error(), want) {
		t.Errorf("error %v, want %s", err, want)
	}
	spec.Data.Folder = "“pets”"
	if _, err := Folder(spec.Data, ""); err == nil || !strings.HasSuffix(err.Error(), "type plain ones") {
		t.Errorf("typographic quotation marks: %v", err)
	}
}

// TestUnitsOfTheTableOfLabels: a table that gives images their classes may say whose they are, too.
func TestUnitsOfTheTableOfLabels(t *testing.T) {
	dir := t.TempDir()
	table := "file,label,eye\na.png,x,left\nb.png,y,right\nc.png,x,left\n"
	err := os.WriteFile(filepath.Join(dir, "labels.csv"), []byte(table), 0o600)
	for _, name := range []string{"a.png", "b.png", "c.png"} {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), []byte("not decoded"), 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	d := config.Data{Kind: config.KindFolder, ClassNames: []string{"x", "y"}, Table: config.Table{File: "labels.csv", Image: "file", Label: "label"}, UnitColumn: "eye"}
	if got := ForeseeUnits(d, dir); len(got) != 1 || got[0] != "the images are of 2 units" {
		t.Errorf("%q", got)
	}
	d.UnitColumn = "patient"
	if got := ForeseeUnits(d, dir); len(got) != 1 || !strings.HasPrefix(got[0], "a run would be refused: ") {
		t.Errorf("%q", got)
	}
	if got := ForeseeUnits(config.Data{Kind: config.KindFolder}, dir); got != nil {
		t.Errorf("images without units: %q", got)
	}
}
