package imports

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// compatEntries are all that today's method may name of its package's compat files: where a config or a file turns out to
// be of an earlier format, and the audits of those formats.
var compatEntries = map[string][]string{
	"mixture": {"describeEarlier", "earlierPhase", "openEarlier", "withEarlierAudits"},
	"guide":   {"auditedEffects", "decodeEarlier", "describeEarlier", "earlierPhase", "earlierVariants", "openEarlier"},
}

func topLevelNames(f *ast.File) (names []string) {
	for _, d := range f.Decls {
		ast.Inspect(d, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.GenDecl:
				return true
			case *ast.FuncDecl:
				if n.Recv == nil {
					names = append(names, n.Name.Name)
				}
			case *ast.TypeSpec:
				names = append(names, n.Name.Name)
			case *ast.ValueSpec:
				for _, name := range n.Names {
					names = append(names, name.Name)
				}
			}
			return false
		})
	}
	return names
}

func TestTodaysMethodDoesNotKnowEarlierFormats(t *testing.T) {
	for method, want := range compatEntries {
		paths, err := filepath.Glob(filepath.Join("../../../pipeline/internal/method", method, "*.go"))
		if err != nil {
			t.Fatal(err)
		}
		declared, used := map[string]bool{}, map[string]bool{}
		for _, path := range slices.DeleteFunc(paths, func(p string) bool { return strings.HasSuffix(p, "_test.go") }) {
			f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			if base := filepath.Base(path); strings.HasPrefix(base, "compat") || base == "direct.go" { // the direct guide writes formats 3 and 4
				for _, name := range topLevelNames(f) {
					declared[name] = true
				}
				continue
			}
			for n := range ast.Preorder(f) {
				if id, ok := n.(*ast.Ident); ok {
					used[id.Name] = true
				}
			}
		}
		maps.DeleteFunc(declared, func(name string, _ bool) bool { return !used[name] })
		if got := slices.Sorted(maps.Keys(declared)); !slices.Equal(got, want) {
			t.Errorf("the %s names %v of its compat files, want %v", method, got, want)
		}
	}
}
