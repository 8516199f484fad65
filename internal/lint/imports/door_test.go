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
const door, registry = "internal/method/superseded", "internal/runplan/phases.go"

// isSuperseded reports that a file or one of its folders is named superseded*.
func isSuperseded(path string) bool {
	return strings.Contains("/"+filepath.ToSlash(path), "/superseded")
}

// deprecated packages have the mathematics of such methods. They are exported, and so stay.
var deprecated = []string{"internal/stored/distill", "internal/stored/prototype", "internal/stored/teacher"}

// deprecatedImporters have their types in the exported API, or fill a base's prototype channel. The list must not grow.
var deprecatedImporters = []string{
	"internal/stored/compat/compat.go", "internal/method/finetune/finetune.go",
	"internal/pretraining/prototypes.go", "pipeline/sampling/compat.go", "pipeline/sampling/generator.go",
	"internal/task/clusters.go", "internal/task/gradient.go", "internal/task/prototypes.go", "internal/task/sources.go", "internal/task/teacher.go",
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
		{"worker/task/new.go", "internal/stored/teacher", true},
		{"internal/task/teacher.go", "internal/stored/teacher", false},
		{"internal/stored/distill/file.go", "internal/stored/teacher", false},
		{registry, door, false},
		{registry, door + "/teacher", true},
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
	must(t, fs.WalkDir(os.DirFS(root), "internal", func(path string, d fs.DirEntry, err error) error {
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
	replace[filepath.Join(root, "internal/runner/refusal_test.go")] = filepath.Join(root, "internal/lint/imports/testdata/refusal_test.go")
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
	goCommand("test", "-vet=off", "-run", "^Test(WithoutSuperseded|PhasesPinTheirContributions)", "./internal/runner")
}

func TestTodaysTestsNeedNothingSuperseded(t *testing.T) {
	testtier.Need(t, "runs the quick tier of the pipeline's packages again")
	withoutSuperseded(t)("test", "-vet=off", "-timeout", "20m", "./internal/runner/...")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
