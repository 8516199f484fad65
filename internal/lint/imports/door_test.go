package imports

import (
	"bytes"
	"encoding/json"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/testkit/testtier"
)

// All superseded methods and formats are behind the door, which only the registry imports.
const door, registry = "pipeline/internal/method/superseded", "pipeline/internal/runplan/phases.go"

// isSuperseded reports that a file or one of its folders is named superseded*.
func isSuperseded(path string) bool {
	return strings.Contains("/"+filepath.ToSlash(path), "/superseded")
}

// deprecated packages have the mathematics of such methods. They are exported, and so stay.
var deprecated = []string{"model/distill", "model/prototype", "model/teacher"}

// deprecatedImporters have their types in the exported API, or fill a base's prototype channel. The list must not grow.
var deprecatedImporters = []string{
	"pipeline/internal/compat/compat.go", "pipeline/internal/method/finetune/finetune.go",
	"pipeline/pretraining/prototypes.go", "pipeline/sampling/compat.go", "pipeline/sampling/generator.go",
	"worker/task/clusters.go", "worker/task/gradient.go", "worker/task/prototypes.go", "worker/task/sources.go", "worker/task/teacher.go",
}

func buildsOnSuperseded(file, target string) bool {
	file = filepath.ToSlash(file)
	switch {
	case isSuperseded(file), file == registry && target == door:
		return false
	case slices.Contains(deprecated, target):
		return !slices.Contains(deprecated, filepath.ToSlash(filepath.Dir(file))) && !slices.Contains(deprecatedImporters, file)
	}
	return isSuperseded(target)
}

func TestNewCodeCannotImportSupersededMethods(t *testing.T) {
	for _, c := range []struct {
		file, target string
		refused      bool
	}{
		{"worker/task/new.go", "model/teacher", true},
		{"worker/task/teacher.go", "model/teacher", false},
		{"model/distill/file.go", "model/teacher", false},
		{registry, door, false},
		{registry, door + "/teacher", true},
		{"pipeline/compat.go", door, true},
		{door + "/superseded.go", door + "/teacher", false},
	} {
		if buildsOnSuperseded(c.file, c.target) != c.refused {
			t.Errorf("%+v is wrong", c)
		}
	}
}

// withoutSuperseded returns a function that runs the go command on the module as it would be without everything
// named superseded* and without the registry's import line.
func withoutSuperseded(t *testing.T) func(verb string, args ...string) {
	root, err := filepath.Abs("../../..")
	must(t, err)
	scratch, replace := t.TempDir(), map[string]string{}
	must(t, fs.WalkDir(os.DirFS(root), "pipeline", func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && isSuperseded(path) {
			replace[filepath.Join(root, path)] = ""
		}
		return err
	}))
	source, err := os.ReadFile(filepath.Join(root, registry))
	must(t, err)
	lines := slices.DeleteFunc(slices.Collect(bytes.Lines(source)), func(line []byte) bool { return bytes.Contains(line, []byte(door)) })
	replace[filepath.Join(root, registry)] = filepath.Join(scratch, "phases.go")
	// This test passes only if they are gone.
	replace[filepath.Join(root, "pipeline/refusal_test.go")] = filepath.Join(root, "internal/lint/imports/testdata/refusal_test.go")
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	must(t, err)
	must(t, os.WriteFile(filepath.Join(scratch, "phases.go"), slices.Concat(lines...), 0o600))
	must(t, os.WriteFile(filepath.Join(scratch, "overlay.json"), overlay, 0o600))
	return func(verb string, args ...string) {
		cmd := exec.CommandContext(t.Context(), "go", append([]string{verb, "-overlay", filepath.Join(scratch, "overlay.json")}, args...)...)
		cmd.Dir, cmd.Env = root, append(os.Environ(), "DPLODA_TIER=")
		output, err := cmd.CombinedOutput()
		if t.Logf("%s", output); err != nil || bytes.Contains(output, []byte("no tests to run")) {
			t.Errorf("go %s %v: %v", verb, args, err)
		}
	}
}

func TestInitsMethodNeedsNothingSuperseded(t *testing.T) {
	testtier.Need(t, "builds the program and the tests of a run again")
	goCommand := withoutSuperseded(t)
	goCommand("build", "-o", os.DevNull, "./cmd/dploda")
	goCommand("test", "-vet=off", "-run", "^Test(WithoutSuperseded|PhasesPinTheirContributions)", "./pipeline")
}

func TestTodaysTestsNeedNothingSuperseded(t *testing.T) {
	testtier.Need(t, "runs the quick tier of the pipeline's packages again")
	withoutSuperseded(t)("test", "-vet=off", "-timeout", "20m", "./pipeline/...")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
