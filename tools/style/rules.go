package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// A rule is the text that a finding prints.
type rule string

const (
	rider       rule = "this statement rides in an if or switch whose condition does not read it: give it a line of its own"
	parallel    rule = "this assigns unrelated things at once: give each a statement"
	mapOfBool   rule = "map[bool] stands for an if: write the if"
	eagerCall   rule = "errors.Join and cmp.Or make all their calls, also after one has failed: check each error with an if"
	blankResult rule = "a result is named _, so that another can have a name: use local variables, and say in the comment what the results are"
	bareReturn  rule = "a bare return hides what is returned: list the results"
	usedResult  rule = "a named result is used as a variable: name results only to document them, or for a deferred function to set"
)

type finding struct {
	at   token.Pos
	rule rule
}

// check returns the findings of a file in the order of their places. It needs no types, so it sees the files of all
// build tags, and compiles nothing.
func check(file *ast.File) []finding {
	var findings []finding
	report := func(n ast.Node, r rule) { findings = append(findings, finding{n.Pos(), r}) }
	ast.PreorderStack(file, nil, func(n ast.Node, parents []ast.Node) bool {
		switch n := n.(type) {
		case *ast.IfStmt:
			if rides(n.Init, n.Cond) {
				report(n.Init, rider)
			}
		case *ast.SwitchStmt:
			if rides(n.Init, switchConditions(n)...) {
				report(n.Init, rider)
			}
		case *ast.AssignStmt:
			// A loop's header has room for one statement only.
			_, inLoopHeader := parents[len(parents)-1].(*ast.ForStmt)
			if !inLoopHeader && assignsUnrelated(n) {
				report(n, parallel)
			}
		case *ast.MapType:
			if types.ExprString(n.Key) == "bool" {
				report(n, mapOfBool)
			}
		case *ast.CallExpr:
			if callsEagerly(n, parents) {
				report(n, eagerCall)
			}
		case *ast.FuncDecl:
			checkResults(n.Type, n.Body, report)
		case *ast.FuncLit:
			checkResults(n.Type, n.Body, report)
		}
		return true
	})
	slices.SortStableFunc(findings, func(a, b finding) int { return int(a.at - b.at) })
	return findings
}

// rides reports whether the first statement of an if or switch assigns nothing that its conditions read.
func rides(init ast.Stmt, conditions ...ast.Expr) bool {
	if init == nil {
		return false
	}
	assignment, ok := init.(*ast.AssignStmt)
	if !ok {
		return true
	}
	for _, target := range assignment.Lhs {
		for _, condition := range conditions {
			if mentions(condition, types.ExprString(target)) {
				return false
			}
		}
	}
	return true
}

func switchConditions(s *ast.SwitchStmt) []ast.Expr {
	if s.Tag != nil {
		return []ast.Expr{s.Tag}
	}
	var conditions []ast.Expr
	for _, clause := range s.Body.List {
		conditions = append(conditions, clause.(*ast.CaseClause).List...)
	}
	return conditions
}

// mentions reports whether a node contains an expression with this text.
func mentions(n ast.Node, text string) bool {
	for inner := range ast.Preorder(n) {
		if e, ok := inner.(ast.Expr); ok && types.ExprString(e) == text {
			return true
		}
	}
	return false
}
