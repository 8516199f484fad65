package imports

import (
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// releaseNumber matches a version of dploda, and no part of an address or of a longer version.
const releaseNumber = `(?:^|[^\w.])(0\.[1-9]\d*\.0)(?:$|[^\w.-]|\.(?:$|\D))`

// releaseNames matches a release's number, or the commit that names its store.
func releaseNames(t *testing.T, root string) *regexp.Regexp {
	stores, _ := filepath.Glob(filepath.Join(root, "testdata", "releases", "*", "store.tar.xz"))
	if len(stores) == 0 {
		t.Fatal("there is no store")
	}
	pattern := releaseNumber
	for _, store := range stores {
		pattern += "|" + regexp.QuoteMeta(filepath.Base(filepath.Dir(store)))
	}
	return regexp.MustCompile(pattern)
}

// What a release stored otherwise is converted in internal/method/stored. All other code says what a file has or lacks.
func TestOnlyPackageStoredNamesARelease(t *testing.T) {
	root := filepath.Join("..", "..", "..")
	names := releaseNames(t, root)
	for line, want := range map[string]bool{
		"// as up to 0.5.0.": true, `"use release 0.8.0, which"`: true, "// since abdf5e38": true, "0.10.0": true,
		`"127.0.1.0:80"`: false, `"v0.9.0-dev"`: false, "x := 0.5": false, `"0.1.0.7"`: false,
	} {
		if names.MatchString(line) != want {
			t.Errorf("%q names a release: %v", line, !want)
		}
	}
	for path, line := range linesOutsideStored(t, root) {
		if strings.ContainsAny(line, "0123456789") && names.MatchString(line) {
			t.Errorf("%s names a release, which only internal/method/stored may: %s", path, strings.TrimSpace(line))
		}
	}
}

// A package below internal/method/stored, or a public one, keeps the declarations that stored files need in its stored.go.
// The word prototype is allowed: today's bases may have a prototype channel.
func TestOnlyStoredKnowsSupersededMethods(t *testing.T) {
	declared := 0
	for path, line := range linesOutsideStored(t, filepath.Join("..", "..", "..")) {
		switch lower := strings.ToLower(line); {
		case !strings.Contains(lower, "teacher") && !strings.Contains(lower, "distil"):
		case filepath.Base(path) == "stored.go":
			declared++
		default:
			t.Errorf("%s names a superseded method: %s", path, strings.TrimSpace(line))
		}
	}
	if declared == 0 {
		t.Error("not even a stored.go names one: the test sees nothing")
	}
}

// linesOutsideStored yields the path and text of each line of the program's Go source.
func linesOutsideStored(t *testing.T, root string) iter.Seq2[string, string] {
	return func(yield func(path, line string) bool) {
		err := fs.WalkDir(os.DirFS(root), ".", func(path string, d fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case d.IsDir() && (path == "internal/method/stored" || d.Name() == "testdata" || path != "." && d.Name()[0] == '.'):
				return fs.SkipDir
			case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
				return nil
			}
			source, err := os.ReadFile(filepath.Join(root, path))
			for line := range strings.Lines(string(source)) {
				if !yield(path, line) {
					return fs.SkipAll
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}
