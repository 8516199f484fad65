package coordinator

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// privateNames returns what a file names of the privacy mechanism: exact sums and noise, coins,
// the run's secret, receipts, the ways to write to the ledger, and the types that hold these.
func privateNames(t *testing.T, file string) (found []string) {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	note := func(name string, private ...string) {
		if slices.Contains(private, name) {
			found = append(found, name)
		}
	}
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.ImportSpec:
			note(strings.TrimPrefix(strings.Trim(n.Path.Value, `"`), "github.com/dploda/dploda/"), "dp/noise", "dp/sampler", "dp/release")
		case *ast.SelectorExpr:
			note(n.Sel.Name, "ledger", "Propose", "propose", "CloseRun", "ChargeReceipt")
		case *ast.Ident:
			note(n.Name, "Coordinator", "privatePhase", "newPrivatePhase", "secrets")
		}
		return true
	})
	return found
}

// TestPublicPhasesCannotReachTheMechanism: neither their code nor the loop that they share with
// private phases names the ledger's writer, the noise or an exact sum.
func TestPublicPhasesCannotReachTheMechanism(t *testing.T) {
	files, err := filepath.Glob("public*.go")
	if err != nil || !slices.Contains(files, "public.go") {
		t.Fatal(files, err)
	}
	for _, file := range append(files, "loop.go", "push.go") {
		if found := privateNames(t, file); found != nil && !strings.HasSuffix(file, "_test.go") {
			t.Errorf("%s names %q", file, found)
		}
	}
	found := privateNames(t, "privatesteps.go")
	for _, name := range []string{"dp/noise", "dp/sampler", "ledger", "propose", "ChargeReceipt", "privatePhase", "secrets"} {
		if !slices.Contains(found, name) {
			t.Errorf("%s is not found where private steps are taken: the test would not see it elsewhere", name)
		}
	}
}
