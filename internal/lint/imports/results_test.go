package imports

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// belowTheReport are the trees that fit and sample. A method returns its section of the report (internal/section).
var belowTheReport = []string{"method", "phase", "sampler", "section", "statistics", "stored", "task"}

// TestNoMethodDependsOnTheReport also finds an import by way of another package, which the layers would allow.
func TestNoMethodDependsOnTheReport(t *testing.T) {
	out, err := exec.Command("go", "list", "-f", "{{.ImportPath}} {{.Deps}}", module+"/internal/...").Output()
	if err != nil {
		t.Fatal(err)
	}
	dependents := 0
	for line := range strings.Lines(strings.ReplaceAll(string(out), module+"/internal/", "")) {
		pkg, deps, _ := strings.Cut(line, " ")
		if !strings.Contains(deps, module+"/pipeline/results") {
			continue
		}
		dependents++
		if slices.ContainsFunc(belowTheReport, func(tree string) bool { return within(pkg, tree) }) {
			t.Errorf("internal/%s depends on pipeline/results", pkg)
		}
	}
	if dependents == 0 {
		t.Error("not even the runner depends on it: the test sees nothing")
	}
}
