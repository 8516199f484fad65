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

// op is the formula's constant in package kernel.
func (f formula) op() string { return "op" + strings.ToUpper(f.name[:1]) + f.name[1:] }

// scalars counts those up to the last that the formula uses.
func (f formula) scalars() (n int) {
	for i := range 10 {
		if strings.Contains(f.text, fmt.Sprint("s", i)) {
			n = i + 1
		}
	}
	return n
}

// An elementMachine writes a formula's instructions for one element. R is an operand.
type elementMachine[R comparable] struct {
	named       map[string]R // scalars and variables
	temporary   func(i int) R
	load, store func(r R, tensor string)
	// do sets d to a op b. op is an operator, "max", "sqrt" or "move" of a, or "fma", which adds a·b to d.
	do func(op string, d, a, b R)
	// memory addresses a tensor as the last operand, and scaleAdd sets d to d·a + b. A target may lack both.
	memory   func(tensor string) R
	scaleAdd func(d, a, b R)
}

func (m elementMachine[R]) write(f formula) {
	parsed, err := parser.ParseExpr("func() {" + f.text + "}")
	if err != nil {
		panic(err)
	}
	free := 0
	for _, statement := range parsed.(*ast.FuncLit).Body.List {
		s := statement.(*ast.AssignStmt)
		name, value := s.Lhs[0].(*ast.Ident).Name, m.value(s.Rhs[0], free)
		if s.Tok == token.DEFINE {
			m.named[name], free = value, free+1
		} else {
			m.store(value, name)
		}
	}
}

// value returns the register of an expression: a named one, or the temporary free. It may change later temporaries.
func (m elementMachine[R]) value(e ast.Expr, free int) R {
	switch e := e.(type) {
	case *ast.ParenExpr:
		return m.value(e.X, free)
	case *ast.BinaryExpr:
		return m.binary(e.Op.String(), e.X, e.Y, free)
	case *ast.CallExpr:
		name := e.Fun.(*ast.Ident).Name
		if name == "fma" {
			return m.fma(e.Args[0], e.Args[1], e.Args[2], free)
		}
		return m.binary(name, e.Args[0], e.Args[len(e.Args)-1], free)
	}
	name := e.(*ast.Ident).Name
	if r, ok := m.named[name]; ok {
		return r
	}
	m.load(m.temporary(free), name)
	return m.temporary(free)
}

// operands are the values of two expressions, of which the second may stay in memory.
func (m elementMachine[R]) operands(x, y ast.Expr, free int) (a, b R) {
	if a = m.value(x, free); x == y {
		return a, a
	}
	if id, ok := y.(*ast.Ident); ok && m.memory != nil && strings.Contains("dxyz", id.Name) {
		return a, m.memory(id.Name)
	}
	if a == m.temporary(free) {
		free++
	}
	return a, m.value(y, free)
}

func (m elementMachine[R]) binary(op string, x, y ast.Expr, free int) R {
	a, b := m.operands(x, y, free)
	m.do(op, m.temporary(free), a, b)
	return m.temporary(free)
}

// fma leaves x·y + z where x was computed, if the target can and y is named, or else where z is.
func (m elementMachine[R]) fma(x, y, z ast.Expr, free int) R {
	d := m.temporary(free)
	if _, computed := x.(*ast.BinaryExpr); computed && m.scaleAdd != nil {
		_, b := m.operands(x, z, free)
		m.scaleAdd(d, m.named[y.(*ast.Ident).Name], b)
		return d
	}
	if sum := m.value(z, free); sum != d {
		m.do("move", d, sum, sum)
	}
	a, b := m.operands(x, y, free+1)
	m.do("fma", d, a, b)
	return d
}

// element writes a formula for the tensors at off in R8 to R11, plus AX.
func (t *target) element(f formula, off int, scalar, temporary func(i int) string) {
	memory := func(tensor string) string { return fmt.Sprintf("%d(R%d)(AX*1)", off, 8+strings.Index("dxyz", tensor)) }
	forms := map[string]string{
		"+": "VADDPS", "-": "VSUBPS", "*": "VMULPS", "/": "VDIVPS", "&": "VANDPS", "^": "VXORPS", "max": "VMAXPS", "fma": "VFMADD231PS",
	}
	m := elementMachine[string]{
		named: map[string]string{"one": t.v(oneRegister)}, temporary: temporary, memory: memory,
		load:     func(r, tensor string) { t.p("VMOVUPS %s, %s", memory(tensor), r) },
		store:    func(r, tensor string) { t.p("VMOVUPS %s, %s", r, memory(tensor)) },
		scaleAdd: func(d, a, b string) { t.p("VFMADD213PS %s, %s, %s", b, a, d) },
		do: func(op, d, a, b string) {
			switch op {
			case "sqrt":
				t.p("VSQRTPS %s, %s", a, d)
			case "&^":
				t.p("VANDNPS %s, %s, %s", a, b, d)
			default:
				t.p("%s %s, %s, %s", forms[op], b, a, d)
			}
		},
	}
	for i := range f.scalars() {
		m.named[fmt.Sprint("s", i)] = scalar(i)
	}
	m.write(f)
}

// elements loads what a formula needs, and returns what writes it for the tensors at off from their pointers.
func (g *group) elements(f formula, scalars []vec, pointers ...string) func(off int) {
	forms := map[string]string{
		"+": "fadd", "-": "fsub", "*": "fmul", "/": "fdiv", "&": "and", "^": "eor", "&^": "bic", "max": "fmax", "fma": "fmla", "sqrt": "fsqrt", "move": "mov",
	}
	named := map[string]vec{}
	for i, s := range scalars {
		named[fmt.Sprint("s", i)] = s
	}
	if strings.Contains(f.text, "one") {
		named["one"] = g.fixed(1)
	}
	var temporaries []vec
	temporary := func(i int) vec {
		for len(temporaries) <= i {
			temporaries = append(temporaries, g.wide())
		}
		return temporaries[i]
	}
	return func(off int) {
		elementMachine[vec]{
			named: named, temporary: temporary,
			load:  func(v vec, tensor string) { g.get(pointers[strings.Index("dxyz", tensor)], off, v) },
			store: func(v vec, tensor string) { g.put(v, pointers[strings.Index("dxyz", tensor)], off) },
			do: func(op string, d, a, b vec) {
				if op == "sqrt" || op == "move" {
					g.do(forms[op], d, a)
				} else {
					g.do(forms[op], d, a, b)
				}
			},
		}.write(f)
	}
}
