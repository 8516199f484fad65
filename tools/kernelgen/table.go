package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
)

// A function is a kernel. It is local to its file, and Go reaches it through the file's table.
type function struct {
	name  string // suffix included
	field string // of the table
	key
}

// key is a kernel's index in its field: the name of an op's constant, a shape, or neither.
type key struct {
	op         string
	rows, cols int
}

// open writes the head of a function. Its one argument, a pointer to a struct, is in DI or R0.
func (l *listing) open(field, name string, k key) {
	l.functions = append(l.functions, function{name + l.suffix, field, k})
	fmt.Fprintf(&l.body, "\nTEXT %s%s<>(SB), NOSPLIT, $0-0\n", name, l.suffix)
}

// table returns the data of the Go variable of a struct type that has the addresses of all functions.
func (l *listing) table(variable, structure string, order map[string]token.Pos) (data []byte) {
	slices.SortFunc(l.functions, func(a, b function) int { // the assembler takes data by rising offsets
		return cmp.Or(cmp.Compare(order[structure+"_"+a.field], order[structure+"_"+b.field]),
			cmp.Compare(order["const_"+a.op], order["const_"+b.op]), a.rows-b.rows, a.cols-b.cols)
	})
	for _, f := range l.functions {
		index := fmt.Sprintf("(%d*const_shapeSide+%d)", f.rows, f.cols)
		if f.op != "" {
			index = "const_" + f.op
		}
		data = fmt.Appendf(data, "\nDATA ·%s+(%s_%s+8*%s)(SB)/8, $%s<>(SB)", variable, structure, f.field, index, f.name)
	}
	return fmt.Appendf(data, "\nGLOBL ·%s(SB), RODATA|NOPTR, $%s__size\n", variable, structure)
}

// declarationOrder says where a package declares its constants and fields, by their names in go_asm.h.
func declarationOrder(dir string) (map[string]token.Pos, error) {
	order, files := map[string]token.Pos{}, token.NewFileSet()
	paths, _ := filepath.Glob(filepath.Join(dir, "*.go")) // the pattern is valid
	for _, path := range paths {
		file, err := parser.ParseFile(files, path, nil, 0)
		if err != nil {
			return nil, err
		}
		var structure string
		for node := range ast.Preorder(file) {
			switch n := node.(type) {
			case *ast.ValueSpec:
				order["const_"+n.Names[0].Name] = n.Pos()
			case *ast.TypeSpec:
				structure = n.Name.Name
			case *ast.Field:
				for _, name := range n.Names {
					order[structure+"_"+name.Name] = name.Pos()
				}
			}
		}
	}
	return order, nil
}
