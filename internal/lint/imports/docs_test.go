package imports

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestClaimsNameTestsThatCIRuns: each test that docs/results/tests.md names for a claim is in a package that its line
// names. One of them at least is in the quick tier, or among the privacy tests of .ci/run.
func TestClaimsNameTestsThatCIRuns(t *testing.T) {
	root := filepath.Join("..", "..", "..")
	content, err := os.ReadFile(filepath.Join(root, "docs", "results", "tests.md"))
	script, scriptErr := os.ReadFile(filepath.Join(root, ".ci", "run"))
	if err := errors.Join(err, scriptErr); err != nil {
		t.Fatal(err)
	}
	_, list, _ := strings.Cut(string(script), "\nprivacy_tests=(")
	list, _, _ = strings.Cut(list, ")")
	cell := regexp.MustCompile("`([a-z/]+)`(?: and `([a-z/]+)`)?: ([^;|`]+)")
	name := regexp.MustCompile(`(?:Test|Fuzz)[A-Z]\w*`)
	named := 0
	for line := range strings.Lines(string(content)) {
		cells, checked := cell.FindAllStringSubmatch(line, -1), false
		for _, m := range cells {
			for _, test := range name.FindAllString(m[3], -1) {
				named++
				for _, pkg := range slices.DeleteFunc([]string{m[1], m[2]}, func(p string) bool { return p == "" }) {
					_, body, found := strings.Cut(testsOf(t, filepath.Join(root, pkg)), "func "+test+"(")
					if !found {
						t.Errorf("docs/results/tests.md names %s of %s, which is not there", test, pkg)
					}
					body, _, _ = strings.Cut(body, "\n}\n")
					checked = checked || !strings.Contains(body, "testtier.Need(") || slices.Contains(strings.Fields(list), test)
				}
			}
		}
		if len(cells) > 0 && !checked {
			t.Errorf("plain .ci/run runs no test of this claim; add one to its privacy_tests: %s", line)
		}
	}
	if named < 50 {
		t.Errorf("%d tests were found in docs/results/tests.md: the test sees nothing", named)
	}
}

var testSources = map[string]string{}

// testsOf returns the test files of a package's folder, one after another.
func testsOf(t *testing.T, folder string) string {
	t.Helper()
	if text, ok := testSources[folder]; ok {
		return text
	}
	files, err := fs.Glob(os.DirFS(folder), "*_test.go")
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	for _, f := range files {
		content, err := os.ReadFile(filepath.Join(folder, f))
		if err != nil {
			t.Fatal(err)
		}
		text.Write(content)
	}
	testSources[folder] = text.String()
	return testSources[folder]
}

// TestSourcesNamePagesThatExist: messages, comments and examples point to pages and headings of today's manual.
// The manual's own links are checked when its site is built.
func TestSourcesNamePagesThatExist(t *testing.T) {
	root := os.DirFS(filepath.Join("..", "..", ".."))
	source := regexp.MustCompile(`^(cmd|dataset|deploy|dp|examples|internal|model|pipeline|python/src|tools)/.*\.(go|py|yaml|tmpl|html)$`)
	link := regexp.MustCompile(`\b(docs/[\w/-]+\.md)(?:#([\w-]+))?`)
	named := 0
	err := fs.WalkDir(root, ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !source.MatchString(path) || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := fs.ReadFile(root, path)
		if err != nil || !strings.Contains(string(text), ".md") {
			return err
		}
		for _, m := range link.FindAllStringSubmatch(string(text), -1) {
			named++
			page, err := fs.ReadFile(root, m[1])
			if err != nil || m[2] != "" && !slices.Contains(anchorsOf(string(page)), m[2]) {
				t.Errorf("%s names %s, which is not there", path, m[0])
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if named < 50 {
		t.Errorf("%d links were found: the test sees nothing", named)
	}
}

func anchorsOf(page string) []string {
	punctuation := regexp.MustCompile(`[^\w -]`)
	var anchors []string
	for _, m := range regexp.MustCompile(`(?m)^#+ (.*)`).FindAllStringSubmatch(page, -1) {
		anchors = append(anchors, strings.ReplaceAll(strings.ToLower(punctuation.ReplaceAllString(m[1], "")), " ", "-"))
	}
	return anchors
}
