package admin

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
)

// TestDeploymentFilesAreYAML reads every document of deploy/; schemas are
// tools/deploycheck's.
func TestDeploymentFilesAreYAML(t *testing.T) {
	documents := 0
	err := filepath.WalkDir(filepath.Join("..", "..", "..", "deploy"), func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && d.Name() == "templates" { // Helm's are YAML only once rendered
			return filepath.SkipDir
		}
		if err != nil || filepath.Ext(path) != ".yaml" {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer func() { _ = f.Close() }()
		decoder := yaml.NewDecoder(f)
		for {
			var document map[string]any
			switch err := decoder.Decode(&document); {
			case errors.Is(err, io.EOF):
				return nil
			case err != nil:
				t.Errorf("%s: %v", path, err)
				return nil
			}
			documents++
		}
	})
	if err != nil || documents < 15 {
		t.Errorf("%d documents, %v", documents, err)
	}
}

// TestMetricsAreDocumented: alerts, dashboard and docs name metrics that exist, and the docs
// name all.
func TestMetricsAreDocumented(t *testing.T) {
	exist := map[string]bool{}
	for _, m := range []*Metrics{NewCoordinatorMetrics("v"), NewWorkerMetrics("v")} {
		families, err := m.gatherer().Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range families {
			exist[f.GetName()] = true
		}
	}
	read := func(path ...string) string {
		b, err := os.ReadFile(filepath.Join(append([]string{"..", "..", ".."}, path...)...))
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	docs := read("docs", "reference", "monitoring.md")
	names := regexp.MustCompile(`dploda_[a-z_]+`)
	for _, text := range []string{docs, read("docs", "operations.md"), read("deploy", "prometheus", "rules.yaml"), read("deploy", "prometheus", "rules_test.yaml"), read("deploy", "prometheus", "grafana.json")} {
		for _, name := range names.FindAllString(text, -1) {
			if !exist[name] {
				t.Errorf("there is no metric %s", name)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(exist)) {
		if !strings.Contains(docs, "`"+name) {
			t.Errorf("docs/reference/monitoring.md does not name %s", name)
		}
	}
}
