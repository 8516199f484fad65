package main

import (
	"go/ast"
	"go/types"
	"slices"
)

// assignsUnrelated reports whether a parallel assignment does several things. No program can tell what is related, so this
// allows three kinds: plain values (lo, hi := 0, n), calls that are alike (w, h := b.Dx(), b.Dy()), and assignments that must
// happen at once, because one value reads another's target (a, b = b, f(a)).
func assignsUnrelated(a *ast.AssignStmt) bool {
	if len(a.Rhs) < 2 || !slices.ContainsFunc(a.Rhs, hasCall) {
		return false
	}
	return !alike(a.Rhs) && !simultaneous(a)
}

// plainFunctions do no more than an operator does.
var plainFunctions = []string{
	"len", "cap", "min", "max", "byte", "rune", "string", "float32", "float64",
	"int", "int8", "int16", "int32", "int64", "uint", "uint8", "uint16", "uint32", "uint64",
}

func hasCall(e ast.Expr) bool {
	for n := range ast.Preorder(e) {
		if call, ok := n.(*ast.CallExpr); ok && !slices.Contains(plainFunctions, types.ExprString(call.Fun)) {
			return true
		}
	}
	return false
}

// alike reports whether all values call one function, or call methods of one value without arguments.
func alike(values []ast.Expr) bool {
	first, ok := values[0].(*ast.CallExpr)
	if !ok {
		return false
	}
	for _, value := range values[1:] {
		call, ok := value.(*ast.CallExpr)
		if !ok || callFamily(call) != callFamily(first) {
			return false
		}
	}
	return true
}

func callFamily(call *ast.CallExpr) string {
	if method, ok := call.Fun.(*ast.SelectorExpr); ok && len(call.Args) == 0 {
		return types.ExprString(method.X) + "."
	}
	return types.ExprString(call.Fun)
}

// simultaneous reports whether a value reads the target of an earlier one, so that separate statements would mean something else.
func simultaneous(a *ast.AssignStmt) bool {
	for i, target := range a.Lhs {
		for _, later := range a.Rhs[i+1:] {
			if mentions(later, types.ExprString(target)) {
				return true
			}
		}
	}
	return false
}
