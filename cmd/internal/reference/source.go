package reference

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// source is what the program's Go files say in comments.
type source struct {
	types     map[string]string  // of package config, by name
	fields    map[string][]field // of those, in their order
	constants []constant
	getenv    []string // variables that are read by a literal
}

type field struct{ name, comment string }

// constant is one of text.
type constant struct {
	name, value string
	comment     string // its own, or else its block's
}

// notTheProgram are folders whose variables and files are no user's concern.
var notTheProgram = []string{"tools", "testdata", "testtier", "browser", "gpucheck"}

func parseSource(root string) (*source, error) {
	s, tree := &source{types: map[string]string{}, fields: map[string][]field{}}, os.DirFS(root)
	err := fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && (slices.Contains(notTheProgram, d.Name()) || d.Name()[0] == '.'):
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		content, err := fs.ReadFile(tree, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, content, parser.ParseComments|parser.SkipObjectResolution)
		if err == nil {
			s.add(path.Dir(name), file)
		}
		return err
	})
	return s, err
}

func (s *source) add(pkg string, file *ast.File) {
	for _, declaration := range file.Decls {
		switch d := declaration.(type) {
		case *ast.FuncDecl:
			s.addGetenv(d)
		case *ast.GenDecl:
			for _, spec := range d.Specs {
				if t, ok := spec.(*ast.TypeSpec); ok && pkg == "internal/inputs/config" {
					s.addType(t, oneLine(d.Doc))
				}
				if v, ok := spec.(*ast.ValueSpec); ok && d.Tok == token.CONST && len(v.Values) == 1 && literal(v.Values[0]) != "" {
					s.constants = append(s.constants, constant{v.Names[0].Name, literal(v.Values[0]), cmp.Or(oneLine(v.Doc), oneLine(v.Comment), oneLine(d.Doc))})
				}
			}
		}
	}
}

func (s *source) addType(t *ast.TypeSpec, comment string) {
	s.types[t.Name.Name] = comment
	structure, ok := t.Type.(*ast.StructType)
	if !ok {
		return
	}
	for _, f := range structure.Fields.List {
		for _, name := range f.Names {
			comment := cmp.Or(oneLine(f.Doc), oneLine(f.Comment))
			s.fields[t.Name.Name] = append(s.fields[t.Name.Name], field{name.Name, comment})
		}
	}
}

func (s *source) addGetenv(f *ast.FuncDecl) {
	ast.Inspect(f, func(n ast.Node) bool {
		if call, ok := n.(*ast.CallExpr); ok && len(call.Args) == 1 && literal(call.Args[0]) != "" {
			if called, ok := call.Fun.(*ast.SelectorExpr); ok && (called.Sel.Name == "Getenv" || called.Sel.Name == "LookupEnv") {
				s.getenv = append(s.getenv, literal(call.Args[0]))
			}
		}
		return true
	})
}

func literal(e ast.Expr) string {
	if l, ok := e.(*ast.BasicLit); ok && l.Kind == token.STRING {
		text, _ := strconv.Unquote(l.Value) // the parser has checked it
		return text
	}
	return ""
}

func oneLine(comment *ast.CommentGroup) string {
	return strings.Join(strings.Fields(comment.Text()), " ")
}

// goName is a remark on where the code is, such as (layout.Layout).
var goName = regexp.MustCompile(` \([a-z]+[./][A-Za-z]+\)`)

// predicate is a comment without the name that it begins with: "X is the …" becomes "the …".
func predicate(name, comment string) string {
	comment = goName.ReplaceAllStringFunc(comment, func(remark string) string {
		if strings.Contains(remark, "/") || remark != strings.ToLower(remark) {
			return ""
		}
		return remark // a key
	})
	for _, subject := range []string{name + " is ", name + " are ", name + " "} {
		if rest, ok := strings.CutPrefix(comment, subject); ok && !strings.HasPrefix(rest, "and ") {
			return rest
		}
	}
	return strings.TrimPrefix(comment, name+", ")
}
