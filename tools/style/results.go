package main

import (
	"go/ast"
	"go/token"
	"slices"
)

// checkResults reports named results that do more than document. Every return statement writes them, so a goroutine that
// shares one can see it change to nil. A function whose deferred call needs a result must name them all, and is left alone.
func checkResults(signature *ast.FuncType, body *ast.BlockStmt, report func(ast.Node, rule)) {
	if signature.Results == nil || body == nil {
		return
	}
	var names []string
	for _, field := range signature.Results.List {
		for _, name := range field.Names {
			names = append(names, name.Name)
		}
	}
	if len(names) == 0 {
		return
	}
	deferred := false
	ast.Inspect(body, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.DeferStmt:
			deferred = deferred || slices.ContainsFunc(names, func(name string) bool { return name != "_" && mentions(n, name) })
		case *ast.ReturnStmt:
			if len(n.Results) == 0 {
				report(n, bareReturn)
			}
		case *ast.FuncLit:
			return false // its returns are its own
		}
		return true
	})
	switch {
	case deferred:
	case slices.Contains(names, "_"):
		report(signature.Results, blankResult)
	case writesAny(body, names):
		report(signature.Results, usedResult)
	}
}

// writesAny reports whether a function's body assigns to one of some variables, or to a part of one.
// It allows err, which must have a name as soon as another result has.
func writesAny(body *ast.BlockStmt, names []string) bool {
	for n := range ast.Preorder(body) {
		var targets []ast.Expr
		switch n := n.(type) {
		case *ast.AssignStmt:
			targets = n.Lhs
			// In an inner block, := declares another variable of that name.
			if n.Tok == token.DEFINE && !slices.Contains(body.List, ast.Stmt(n)) {
				continue
			}
		case *ast.IncDecStmt:
			targets = []ast.Expr{n.X}
		}
		for _, target := range targets {
			if name := rootName(target); name != "err" && slices.Contains(names, name) {
				return true
			}
		}
	}
	return false
}

// rootName returns x for x, x.field and x[i].
func rootName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return rootName(e.X)
	case *ast.IndexExpr:
		return rootName(e.X)
	}
	return ""
}
