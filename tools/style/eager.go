package main

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
)

// callsEagerly reports whether errors.Join or cmp.Or has a call with effects behind its first error. That reads like
// "and then, if all went well", but Go makes the call in any case.
func callsEagerly(call *ast.CallExpr, parents []ast.Node) bool {
	switch types.ExprString(call.Fun) {
	case "errors.Join":
	case "cmp.Or":
		if !slices.ContainsFunc(call.Args, isErrorVariable) && !givesAnError(call, parents) {
			return false
		}
	default:
		return false
	}
	return len(call.Args) > 1 && slices.ContainsFunc(call.Args[1:], hasEffects)
}

// harmlessCalls only make or read an error, or clean up, which is meant to happen after a failure too.
var harmlessCalls = []string{"New", "Errorf", "Err", "Cause", "Join", "Close", "close", "Remove", "RemoveAll"}

func hasEffects(e ast.Expr) bool {
	call, ok := e.(*ast.CallExpr)
	if !ok {
		return false
	}
	name := types.ExprString(call.Fun)
	name = name[strings.LastIndex(name, ".")+1:]
	return !slices.Contains(harmlessCalls, name)
}

func isErrorVariable(e ast.Expr) bool {
	name := types.ExprString(e)
	return name == "err" || strings.HasSuffix(name, ".err") || strings.HasSuffix(name, "Err")
}

// givesAnError reports whether a call's value is assigned to an error, or returned as one.
func givesAnError(call *ast.CallExpr, parents []ast.Node) bool {
	switch parent := parents[len(parents)-1].(type) {
	case *ast.AssignStmt:
		return slices.ContainsFunc(parent.Lhs, isErrorVariable)
	case *ast.ReturnStmt:
		results := enclosingFunction(parents).Results.List
		isLast := parent.Results[len(parent.Results)-1] == call
		return isLast && types.ExprString(results[len(results)-1].Type) == "error"
	}
	return false
}

func enclosingFunction(parents []ast.Node) *ast.FuncType {
	for _, parent := range slices.Backward(parents) {
		switch f := parent.(type) {
		case *ast.FuncDecl:
			return f.Type
		case *ast.FuncLit:
			return f.Type
		}
	}
	return nil
}
