package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

const marker = "Source: "

type file struct {
	*ast.File
	positions *token.FileSet
}

// parse reads the path unless it is given the content.
func parse(path string, content any) (f file, err error) {
	f.positions = token.NewFileSet()
	f.File, err = parser.ParseFile(f.positions, path, content, parser.ParseComments)
	return f, err
}

// A constant is a row of the table.
type constant struct{ names, values, meaning string }

func (f file) constants() (all []constant) {
	for n := range ast.Preorder(f.File) {
		group, ok := n.(*ast.GenDecl)
		if !ok || group.Tok != token.CONST {
			continue
		}
		for _, spec := range group.Specs {
			v := spec.(*ast.ValueSpec)
			comment := v.Doc.Text()
			if !group.Lparen.IsValid() {
				comment = group.Doc.Text()
			}
			meaning, _, ok := strings.Cut(strings.Join(strings.Fields(comment), " "), marker)
			if !ok || meaning == "" || strings.HasPrefix(meaning, v.Names[0].Name+" ") {
				continue
			}
			var names, values []string
			for i, value := range v.Values {
				names, values = append(names, v.Names[i].Name), append(values, strings.ReplaceAll(types.ExprString(value), "_", ","))
			}
			all = append(all, constant{strings.Join(names, ", "), strings.Join(values, "; "), strings.TrimSpace(meaning)})
		}
	}
	return all
}

// unexplained are the places of the declarations that name a fraction, and have no source before or within them.
func (f file) unexplained() (places []string) {
	for _, d := range f.Decls {
		from := d.Pos()
		switch d := d.(type) {
		case *ast.FuncDecl:
			from = startOf(d.Doc, from)
		case *ast.GenDecl:
			from = startOf(d.Doc, from)
		}
		explains := func(c *ast.CommentGroup) bool {
			return c.Pos() >= from && c.End() <= d.End() && strings.Contains(c.Text(), strings.TrimSpace(marker))
		}
		if namesFraction(d) && !slices.ContainsFunc(f.Comments, explains) {
			places = append(places, f.positions.Position(d.Pos()).String())
		}
	}
	return places
}

func startOf(doc *ast.CommentGroup, otherwise token.Pos) token.Pos {
	if doc == nil {
		return otherwise
	}
	return doc.Pos()
}

// namesFraction looks at package-level values, and at the keyed fields of the settings that a function builds, unless for an audit.
func namesFraction(d ast.Decl) bool {
	function, ok := d.(*ast.FuncDecl)
	if !ok {
		return hasFraction(d)
	}
	for n := range ast.Preorder(function) {
		if field, ok := n.(*ast.KeyValueExpr); ok && hasFraction(field.Value) {
			return !strings.HasPrefix(function.Name.Name, "audited")
		}
	}
	return false
}

// hasFraction ignores numbers such as 1e-9, which only keep divisors from zero.
func hasFraction(root ast.Node) bool {
	for n := range ast.Preorder(root) {
		if l, ok := n.(*ast.BasicLit); ok && l.Kind == token.FLOAT && !strings.Contains(l.Value, "e") {
			return true
		}
	}
	return false
}
