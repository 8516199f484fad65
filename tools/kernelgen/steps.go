package main

import (
	"fmt"
	"slices"
	"strings"
)

// A machine writes the steps of a kernel for one element, so that all targets share them.
type machine struct {
	// do sets d to a op b. Only b may be in memory, but for a move. op is an operator of Go, or:
	//
	//	max, min, addInt      of a and b; larger is max with amd64's NaN and zeros
	//	sqrt, shl23           of a
	//	fma, fms, scaleAdd    d + a·b, d − a·b and d·a + b, rounded once
	//	move, set, copy       a; set also holds across a jump, and copy is between registers
	do       func(op, d, a, b string)
	constant func(name string, value float32) string
	register func(i int) string
	vector   func(i int) string // or scalar of the arguments
	slot     func(i int) string // that vector in memory
	at       func(tensor string) string
	copies   int // of an unrolled loop that can have registers of their own
}

func (m machine) move(d, a string)       { m.do("move", d, a, a) }
func (m machine) clear(d string)         { m.do("^", d, d, d) }
func (m machine) of(f float32) string    { return m.constant(nameOf(f), f) }
func (m machine) name(key string) string { return m.constant(key, expConstants[key]) }

// chain returns four registers from the first on.
func (m machine) chain(first int) (x, s, a, b string) {
	return m.register(first), m.register(first + 1), m.register(first + 2), m.register(first + 3)
}

// polynomial sets d to that of x. The highest factor comes first.
func (m machine) polynomial(d, x string, factors ...string) {
	m.move(d, factors[0])
	for _, f := range factors[1:] {
		m.do("scaleAdd", d, x, f)
	}
}

func (m machine) scaled(scale float32, factors []float32) (operands []string) {
	for _, f := range factors {
		operands = append(operands, m.of(scale*f))
	}
	return operands
}

var amd64Forms = map[string]string{
	"+": "VADDPS", "-": "VSUBPS", "*": "VMULPS", "/": "VDIVPS", "&": "VANDPS", "|": "VORPS", "^": "VXORPS", "&^": "VANDNPS",
	"max": "VMAXPS", "larger": "VMAXPS", "min": "VMINPS", "addInt": "VPADDD", "sqrt": "VSQRTPS", "shl23": "VPSLLD $23,",
	"fma": "VFMADD231PS", "fms": "VFNMADD231PS", "scaleAdd": "VFMADD213PS", "move": "VMOVUPS", "set": "VMOVUPS", "copy": "VMOVAPS",
}

var ofOne = []string{"sqrt", "shl23", "move", "set", "copy"}

// machine works on the tensors at off in R8 to R11, plus AX, and on the vectors at DX.
func (t *target) machine(off int, vector func(i int) string) machine {
	return machine{
		constant: t.constant, register: t.v, vector: vector, copies: 4,
		slot: func(i int) string { return fmt.Sprintf("%d(DX)", 64*i+off%64) },
		at:   func(tensor string) string { return fmt.Sprintf("%d(R%d)(AX*1)", off, 8+strings.Index("dxyz", tensor)) },
		do: func(op, d, a, b string) {
			switch {
			case slices.Contains(ofOne, op):
				t.p("%s %s, %s", amd64Forms[op], a, d)
			case op == "&^":
				t.p("%s %s, %s, %s", amd64Forms[op], a, b, d)
			default:
				t.p("%s %s, %s, %s", amd64Forms[op], b, a, d)
			}
		},
	}
}
