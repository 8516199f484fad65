package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"strings"
)

// A formula is an elementwise kernel for all targets, as statements in Go's syntax. d, x, y and z are the elements of
// its tensors, and s0, s1… its scalars or vectors. Every operation rounds, but the product within fma.
type formula struct{ name, text string }

// flatFormulas follow kernel's flat.portable.
var flatFormulas = []formula{
	{"combine", "d = s0*x + s1*y"},
	{"addScaled", "d = s0*x + d"},
	{"divideDifference", "d = (x - s0*y) / s1"},
	{"multiply", "d = x * y"},
	{"addMultiplied", "d = x*y + d"},
	{"multiplySign", "d = s0&y ^ x"},
	{"inverseSqrt", "d = s0 / sqrt(s1+x)"},
	{"multiplyAbs", "a := d * y; d = a; x = a &^ s0"},
	{"absBackward", "c := z; a := ((s1 + y) ^ s0&c) + d; d = a; x = a*c + x"},
	{"addProducts", "d = d*x + y*z"},
	{"adam", adamMoments + "step := m * s4 / (sqrt(v/s5) + s7); d = s6*d - step"},
	{"adamNoise", adamMoments + "step := m * s4 / sqrt(max(s9, v/s5-s8)); d = s6*d - step"},
}

const adamMoments = "g := z; m := s0*x + g*s1; x = m; v := s2*y + g*g*s3; y = v; "

// planeFormulas follow kernel's element.
var planeFormulas = []formula{
	{"copy", "d = x"},
	{"fill", "d = s0"},
	{"add", "d = x + y"},
	{"axpy", "d = fma(s0, x, d)"},
	{"scale", "d = s0 * x"},
	{"addVector", "d = s0 + x"},
	{"scaledDifference", "d = (x - y) * s0"},
	{"scaledDifferenceAdd", "d = fma(x-y, s0, d)"},
	{"tanhBackward", "a := x; d = (one - a*a) * y"},
	{"tanhBackwardAdd", "a := x; d = (one-a*a)*y + d"},
	{"affine", "d = fma(x-s0, s1, s2)"},
	{"normBackward", "d = fma(s1, y, fma(x-s0, s2, s3))"},
	{"normBackwardAdd", "d = fma(s1, y, fma(x-s0, s2, s3)) + d"},
}

func (f formula) op() string { return opOf(f.name) }

// opOf is a kernel's constant in package kernel.
func opOf(name string) string { return "op" + strings.ToUpper(name[:1]) + name[1:] }

// scalars counts those up to the last that the formula uses.
func (f formula) scalars() (n int) {
	for i := range 10 {
		if strings.Contains(f.text, fmt.Sprint("s", i)) {
			n = i + 1
		}
	}
	return n
}

// A compiler turns a formula into steps.
type compiler struct {
	machine
	variables map[string]string
}

func (f formula) write(m machine) {
	parsed, err := parser.ParseExpr("func() {" + f.text + "}")
	if err != nil {
		panic(err)
	}
	c := compiler{m, map[string]string{}}
	for _, statement := range parsed.(*ast.FuncLit).Body.List {
		s := statement.(*ast.AssignStmt)
		name, value := s.Lhs[0].(*ast.Ident).Name, c.value(s.Rhs[0], len(c.variables))
		if s.Tok == token.DEFINE {
			c.variables[name] = value
		} else {
			m.move(m.at(name), value)
		}
	}
}

// value returns the register of an expression: a named one, or number free. It may change later ones.
func (c compiler) value(e ast.Expr, free int) string {
	switch e := e.(type) {
	case *ast.ParenExpr:
		return c.value(e.X, free)
	case *ast.BinaryExpr:
		return c.binary(e.Op.String(), e.X, e.Y, free)
	case *ast.CallExpr:
		name := e.Fun.(*ast.Ident).Name
		if name == "fma" {
			return c.fma(e.Args[0], e.Args[1], e.Args[2], free)
		}
		return c.binary(name, e.Args[0], e.Args[len(e.Args)-1], free)
	}
	switch name := e.(*ast.Ident).Name; {
	case c.variables[name] != "":
		return c.variables[name]
	case name == "one":
		return c.name(name)
	case name[0] == 's':
		return c.vector(int(name[1] - '0'))
	default:
		c.move(c.register(free), c.at(name))
		return c.register(free)
	}
}

// operands are the values of two expressions, of which the second may stay in memory.
func (c compiler) operands(x, y ast.Expr, free int) (a, b string) {
	if a = c.value(x, free); x == y {
		return a, a
	}
	if id, ok := y.(*ast.Ident); ok && strings.Contains("dxyz", id.Name) {
		return a, c.at(id.Name)
	}
	if a == c.register(free) {
		free++
	}
	return a, c.value(y, free)
}

func (c compiler) binary(op string, x, y ast.Expr, free int) string {
	a, b := c.operands(x, y, free)
	c.do(op, c.register(free), a, b)
	return c.register(free)
}

// fma leaves x·y + z where x was computed, for which y must be named, or else where z is.
func (c compiler) fma(x, y, z ast.Expr, free int) string {
	d := c.register(free)
	if _, computed := x.(*ast.BinaryExpr); computed {
		_, b := c.operands(x, z, free)
		c.do("scaleAdd", d, c.value(y, free), b)
		return d
	}
	if sum := c.value(z, free); sum != d {
		c.move(d, sum)
	}
	a, b := c.operands(x, y, free+1)
	c.do("fma", d, a, b)
	return d
}
