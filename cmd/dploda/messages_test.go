package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/constant"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// source is the program's type-checked code, in which the messages of a command are found.
type source struct {
	types.Info
	positions *token.FileSet
	packages  map[string]*types.Package
	others    types.Importer
	declared  map[types.Object]ast.Node // at the top level
	commands  map[string]ast.Node       // what makes each command, by its Short
}

func (s *source) Import(path string) (*types.Package, error) {
	if p := s.packages[path]; p != nil {
		return p, nil
	}
	return s.others.Import(path)
}

func loadSource(t *testing.T) *source {
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	listed, err := exec.Command("go", "list", "-deps", "-export", "-json=ImportPath,Dir,GoFiles,Export", ".").Output()
	check(err)
	s := &source{
		Info:      types.Info{Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}, Types: map[ast.Expr]types.TypeAndValue{}},
		positions: token.NewFileSet(), packages: map[string]*types.Package{}, declared: map[types.Object]ast.Node{}, commands: map[string]ast.Node{},
	}
	exports := map[string]string{}
	s.others = importer.ForCompiler(s.positions, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	for list := json.NewDecoder(bytes.NewReader(listed)); list.More(); { // dependencies come first
		var p struct {
			ImportPath, Dir, Export string
			GoFiles                 []string
		}
		check(list.Decode(&p))
		if exports[p.ImportPath] = p.Export; !strings.HasPrefix(p.ImportPath, "github.com/dploda/") {
			continue
		}
		files := make([]*ast.File, len(p.GoFiles))
		for i, name := range p.GoFiles {
			files[i], err = parser.ParseFile(s.positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			check(err)
		}
		s.packages[p.ImportPath], err = (&types.Config{Importer: s}).Check(p.ImportPath, s.positions, files, &s.Info)
		check(err)
		for _, file := range files {
			ast.Inspect(file, s.index)
		}
	}
	return s
}

func (s *source) index(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.FuncDecl:
		s.declared[s.Defs[n.Name]] = n
	case *ast.ValueSpec:
		for _, name := range n.Names {
			s.declared[s.Defs[name]] = n
		}
	case *ast.CallExpr: // a helper that takes Use and Short first
		if len(n.Args) > 2 && strings.HasSuffix(fmt.Sprint(s.TypeOf(n)), "cobra.Command") {
			s.commands[s.text(n.Args[1])] = n
		}
	case *ast.CompositeLit:
		for _, e := range n.Elts {
			if field, ok := e.(*ast.KeyValueExpr); ok && types.ExprString(field.Key) == "Short" {
				s.commands[s.text(field.Value)] = n
			}
		}
	}
	return true
}

// text is the value of a constant string, and otherwise "".
func (s *source) text(n ast.Node) string {
	e, _ := n.(ast.Expr)
	if value := s.Types[e].Value; value != nil && value.Kind() == constant.String {
		return constant.StringVal(value)
	}
	return ""
}

// A message is a constant string, and the function or variable that holds it.
type message struct{ text, holder string }

// messages returns the messages that a node reaches through static calls, and through the errors that it makes.
func (s *source) messages(root ast.Node) (all []message) {
	seen := map[types.Object]bool{}
	var visit func(ast.Node, string)
	visit = func(node ast.Node, holder string) {
		ast.Inspect(node, func(n ast.Node) bool {
			if text := s.text(n); text != "" {
				all = append(all, message{text, holder})
				return false
			}
			name, _ := n.(*ast.Ident)
			used := s.Uses[name]
			if named, ok := used.(*types.TypeName); ok {
				used, _, _ = types.LookupFieldOrMethod(named.Type(), true, nil, "Error")
			}
			if used != nil && s.declared[used] != nil && !seen[used] {
				seen[used] = true
				visit(s.declared[used], used.Pkg().Name()+"."+used.Name())
			}
			return true
		})
	}
	visit(root, "")
	return all
}
