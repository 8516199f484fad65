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
	contents  map[ast.Node]*content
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
	list := func(args ...string) []byte {
		listed, err := exec.Command("go", append([]string{"list"}, args...)...).Output()
		check(err)
		return listed
	}
	// The imports are compiled already. Export data of the program itself would compile it a second time.
	const fields = "-json=ImportPath,Dir,GoFiles"
	imports := strings.Fields(string(list("-f", `{{join .Imports " "}}`, ".")))
	listed := append(list(append([]string{"-deps", "-export", fields + ",Export"}, imports...)...), list(fields, ".")...)
	s := &source{
		Info:      types.Info{Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}, Types: map[ast.Expr]types.TypeAndValue{}},
		positions: token.NewFileSet(), packages: map[string]*types.Package{}, declared: map[types.Object]ast.Node{}, commands: map[string]ast.Node{},
		contents: map[ast.Node]*content{},
	}
	exports := map[string]string{}
	s.others = importer.ForCompiler(s.positions, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	for packages := json.NewDecoder(bytes.NewReader(listed)); packages.More(); { // dependencies come first
		var p struct {
			ImportPath, Dir, Export string
			GoFiles                 []string
		}
		check(packages.Decode(&p))
		if exports[p.ImportPath] = p.Export; !strings.HasPrefix(p.ImportPath, "github.com/dploda/") {
			continue
		}
		var err error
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

// content is what one declaration holds itself.
type content struct {
	texts []string // those that name a flag
	uses  []types.Object
}

func (s *source) content(node ast.Node) *content {
	if c := s.contents[node]; c != nil {
		return c
	}
	c := new(content)
	ast.Inspect(node, func(n ast.Node) bool {
		if text := s.text(n); text != "" {
			if strings.Contains(text, "--") {
				c.texts = append(c.texts, text)
			}
			return false
		}
		name, _ := n.(*ast.Ident)
		used := s.Uses[name]
		if named, ok := used.(*types.TypeName); ok {
			used, _, _ = types.LookupFieldOrMethod(named.Type(), true, nil, "Error")
		}
		if used != nil && s.declared[used] != nil {
			c.uses = append(c.uses, used)
		}
		return true
	})
	s.contents[node] = c
	return c
}

// messages returns the messages with flags that a node reaches through static calls, and through the errors that it makes.
func (s *source) messages(root ast.Node) (all []message) {
	seen := map[types.Object]bool{}
	var visit func(ast.Node, string)
	visit = func(node ast.Node, holder string) {
		c := s.content(node)
		for _, text := range c.texts {
			all = append(all, message{text, holder})
		}
		for _, used := range c.uses {
			if !seen[used] {
				seen[used] = true
				visit(s.declared[used], used.Pkg().Name()+"."+used.Name())
			}
		}
	}
	visit(root, "")
	return all
}
