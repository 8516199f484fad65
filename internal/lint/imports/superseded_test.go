package imports

import (
	"path/filepath"
	"slices"
	"testing"
)

// superseded are the methods that only earlier configs name (docs/other-methods.md). Their names in
// other packages are deprecated, so staticcheck reports a new use of those.
var superseded = []string{
	"model/distill", "model/prototype", "model/teacher",
	"pipeline/internal/method/clusters", "pipeline/internal/method/prototypes", "pipeline/internal/method/teacher",
	"pipeline/internal/method/mixture/format4", "pipeline/internal/method/mixture/joint", "pipeline/internal/method/guide/components",
}

// supersededImporters keep released configs and API working. The list must not grow.
var supersededImporters = []string{
	"pipeline/compat.go", "pipeline/internal/forecast/compat.go", "pipeline/internal/method/finetune/finetune.go", "pipeline/internal/runplan/phases.go",
	"pipeline/internal/method/guide/compat_components.go", "pipeline/internal/method/mixture/compat.go",
	"pipeline/pretraining/prototypes.go", "pipeline/sampling/compat.go", "pipeline/sampling/generator.go",
	"worker/task/clusters.go", "worker/task/gradient.go", "worker/task/prototypes.go", "worker/task/sources.go", "worker/task/teacher.go",
}

func isSuperseded(path string) bool {
	return slices.ContainsFunc(superseded, func(tree string) bool { return within(path, tree) })
}

func buildsOnSuperseded(file, target string) bool {
	file = filepath.ToSlash(file)
	return isSuperseded(target) && !isSuperseded(file) && !slices.Contains(supersededImporters, file)
}

func TestNewCodeCannotImportSupersededMethods(t *testing.T) {
	for file, want := range map[string]bool{"worker/task/new.go": true, "pipeline/page/compat.go": true, "worker/task/teacher.go": false, "model/distill/file.go": false} {
		if buildsOnSuperseded(file, "model/teacher") != want {
			t.Errorf("%s: want a refusal: %v", file, want)
		}
	}
}
