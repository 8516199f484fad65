package runner

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/testkit/testtier"
)

// privatePackages compute contributions. The devices have a conformance suite of their own.
var privatePackages = []string{"../../method/...", "../../phase/...", "../../data/attributes"}

// readReleased are the trees among privatePackages that only ever get released values, so no task may call them.
var readReleased = []string{"internal/method/stored", "internal/phase/parts", "internal/phase/sampler", "internal/phase/section"}

// libraries are all other packages of this module that the private ones may call. They know no phase, and have tests of their own.
var libraries = []string{"dataset", "dp", "internal/inputs/config", "internal/device", "internal/format", "internal/system", "internal/data/regions", "internal/nn", "model"}

// mayBeUnreached are the statements that no mode needs to reach, each with the reason.
var mayBeUnreached = map[string]string{
	"Accumulate: clear(sum)":                                  "wipes after an error",
	"Accumulate: continue":                                    "skips a thread that got no example, which the test of other workers has",
	"Fitted: return device.Fit(dev, spec.Workers.MicroBatch)": "depends on the config alone",
	"Record: p = p.Thumbnails()":                              "only steering takes thumbnails",
	"Encode: net.Int8 = s.Int8":                               "only steering has an arithmetic of its own",
	"Record: g.Steers = true":                                 "only a forecast times steering",
	"Record: return n.Network.Record(g)":                      "only a forecast times steering",
	"Compile: return nil, g.err":                              "passes an error on",
	"Encode: return g.Image, nil":                             "follows an error",
	"record: return features, features, nil":                  "follows an error",
	"Record: return g.Image":                                  "follows an error",
	"Encode: g.Fail(fmt.Errorf(\"the guide needs the encoder that it was trained with, whose SHA-256 is %s\", s.Hash))": "makes an error",
	"selectionByFirstImage: every = max(1, p.run.Spec.Nominal()/phase.UsualBatch)":                                      "depends on the config alone",
	"State: panic(err) // a field of another type":                                                                      "depends on types alone",
	"measure: return make([]float32, g.features())":                                                                     "returns a constant",
	"rotation: return pose.Affine{}":                                                                                    "returns a constant",
}

// Every statement that a phase's task can reach is run by the test of sensitivity, unless it only
// returns an error. A new branch on private values thus needs a mode that takes it.
func TestConformanceReachesAllPrivateCode(t *testing.T) {
	testtier.Need(t, "builds this package's tests again, with coverage")
	profile := filepath.Join(t.TempDir(), "profile")
	args := []string{"test", "-vet=off", "-run=^TestPhasesHaveTheirSensitivity$", "-coverpkg=" + strings.Join(privatePackages, ","), "-coverprofile=" + profile}
	for _, tree := range []string{"internal/run", "pipeline"} { // these are compiled again too, and compute little
		args = append(args, "-gcflags="+module+tree+"/...=-N -l -dwarf=false")
	}
	goCommand(t, append(args, ".")...)
	unreached := map[string]bool{} // by FILE:LINE
	for line := range strings.Lines(string(fileOf(t, profile))) {
		file, block, _ := strings.Cut(line, ":")
		var from, to, column, statements, count int
		if _, err := fmt.Sscanf(block, "%d.%d,%d.%d %d %d", &from, &column, &to, &column, &statements, &count); err == nil && count == 0 {
			for at := from; at <= to; at++ {
				unreached[fmt.Sprint(file, ":", at)] = true
			}
		}
	}
	code, excused := loadCode(t), map[string]bool{}
	for _, f := range code.reachableFromTasks(t) {
		for n := range ast.Preorder(f.Body) {
			for _, s := range statementsOf(n) {
				at := code.files.Position(s.Pos())
				if !isSimple(s) || returnsError(s) || !unreached[fmt.Sprint(at.Filename, ":", at.Line)] {
					continue
				}
				name := f.Name.Name + ": " + strings.TrimSpace(code.lines[at.Filename][at.Line-1])
				if excused[name] = true; mayBeUnreached[name] == "" {
					t.Errorf("%v: no mode reaches %q", at, name)
				}
			}
		}
	}
	for name := range mayBeUnreached {
		if !excused[name] {
			t.Errorf("%q is reached or gone: remove it from mayBeUnreached", name)
		}
	}
}

func statementsOf(n ast.Node) []ast.Stmt {
	switch n := n.(type) {
	case *ast.BlockStmt:
		return n.List
	case *ast.CaseClause:
		return n.Body
	}
	return nil
}

func isSimple(s ast.Stmt) bool {
	switch s.(type) {
	case *ast.AssignStmt, *ast.ExprStmt, *ast.IncDecStmt, *ast.ReturnStmt, *ast.BranchStmt:
		return true
	}
	return false
}

func goCommand(t *testing.T, args ...string) []byte {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s%s", cmd, err, out, &stderr)
	}
	return out
}

// privateCode is privatePackages, type-checked. Files are named as in a coverage profile.
type privateCode struct {
	packages  []string
	files     *token.FileSet
	lines     map[string][]string
	info      types.Info
	functions map[string]*ast.FuncDecl // by their full names
	importer  types.Importer
}

func loadCode(t *testing.T) *privateCode {
	c := &privateCode{files: token.NewFileSet(), lines: map[string][]string{}, functions: map[string]*ast.FuncDecl{}, info: types.Info{
		Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{},
	}}
	exports := map[string]string{}
	c.importer = importer.ForCompiler(c.files, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	checker := types.Config{Importer: c.importer}
	list := json.NewDecoder(bytes.NewReader(goCommand(t, append([]string{"list", "-deps", "-export", "-json", module + "worker"}, privatePackages...)...)))
	for list.More() {
		var p struct {
			ImportPath, Dir, Export string
			GoFiles                 []string
			DepOnly                 bool
		}
		must(t, list.Decode(&p))
		if exports[p.ImportPath] = p.Export; p.DepOnly || p.ImportPath == module+"worker" || inTrees(p.ImportPath, readReleased) { // worker only declares an entry
			continue
		}
		c.packages = append(c.packages, p.ImportPath)
		var files []*ast.File
		var declarations []ast.Decl
		for _, base := range p.GoFiles {
			name, source := path.Join(p.ImportPath, base), string(fileOf(t, p.Dir, base))
			file, err := parser.ParseFile(c.files, name, source, 0)
			must(t, err)
			files, declarations, c.lines[name] = append(files, file), append(declarations, file.Decls...), strings.Split(source, "\n")
		}
		_, err := checker.Check(p.ImportPath, c.files, files, &c.info)
		must(t, err)
		for _, d := range declarations {
			if f, ok := d.(*ast.FuncDecl); ok && f.Body != nil {
				c.functions[c.info.Defs[f.Name].(*types.Func).FullName()] = f
			}
		}
	}
	return c
}

const module = "github.com/dploda/dploda/"

// entries are the methods of interfaces through which code is given private images.
var entries = []struct{ pkg, iface, method string }{
	{"internal/phase", "Phase", "Task"},
	{"worker", "Task", "Accumulate"},
	{"internal/phase/statistics", "Network", "Record"},
	{"internal/phase/statistics", "Network", "Augment"},
}

// reachableFromTasks are all implementations of the entries and, transitively, the functions that these name,
// and the function literals in the fields that they call. A literal has the name of the function around it.
func (c *privateCode) reachableFromTasks(t *testing.T) (found []*ast.FuncDecl) {
	literals := map[string][]*ast.FuncDecl{} // by their field
	for _, f := range c.functions {
		for n := range ast.Preorder(f.Body) {
			if pair, ok := n.(*ast.KeyValueExpr); ok {
				key, _ := pair.Key.(*ast.Ident)
				if literal, ok := pair.Value.(*ast.FuncLit); ok && c.info.Uses[key] != nil {
					field := c.info.Uses[key].String()
					literals[field] = append(literals[field], &ast.FuncDecl{Name: f.Name, Body: literal.Body})
				}
			}
		}
	}
	for _, e := range entries {
		pkg, err := c.importer.Import(module + e.pkg)
		must(t, err)
		method, _, _ := types.LookupFieldOrMethod(pkg.Scope().Lookup(e.iface).Type(), false, pkg, e.method)
		for _, f := range c.functions {
			if signatureOf(c.info.Defs[f.Name]) == signatureOf(method) {
				found = append(found, f)
			}
		}
	}
	for i := 0; i < len(found); i++ {
		for n := range ast.Preorder(found[i].Body) {
			name, _ := n.(*ast.Ident)
			switch used := c.info.Uses[name].(type) {
			case *types.Var:
				found = append(found, literals[used.String()]...)
				delete(literals, used.String())
			case *types.Func:
				if f := c.functions[used.Origin().FullName()]; f != nil && !slices.Contains(found, f) {
					found = append(found, f)
				} else if used.Pkg() != nil && !c.accountsFor(used.Pkg().Path()) {
					t.Errorf("%s calls %s, whose package is in neither privatePackages nor libraries", found[i].Name, used.FullName())
				}
			}
		}
	}
	return found
}

// signatureOf is a function's name and its parameters' types. It is text because each package is checked by itself.
func signatureOf(f types.Object) string {
	text := f.Name()
	for p := range f.Type().(*types.Signature).Params().Variables() {
		text += " " + p.Type().String()
	}
	return text
}

func (c *privateCode) accountsFor(importPath string) bool {
	return !strings.HasPrefix(importPath, module) || slices.Contains(c.packages, importPath) || inTrees(importPath, libraries)
}

func inTrees(importPath string, trees []string) bool {
	return slices.ContainsFunc(trees, func(tree string) bool { return strings.HasPrefix(importPath+"/", module+tree+"/") })
}

// returnsError reports whether a statement passes on an error or makes a new one.
func returnsError(s ast.Stmt) bool {
	r, ok := s.(*ast.ReturnStmt)
	if !ok || len(r.Results) == 0 {
		return false
	}
	last := r.Results[len(r.Results)-1]
	if call, ok := last.(*ast.CallExpr); ok {
		last = call.Fun
	}
	return slices.Contains([]string{"err", "ctx.Err", "fmt.Errorf", "errors.New"}, types.ExprString(last))
}
