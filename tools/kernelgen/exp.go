package main

import "math"

// expConstants are the constants of kernel.Exp and of the kernels built on it.
var expConstants = map[string]float32{
	"expLow": -86.5, "expHigh": 88, "log2E": math.Log2E, "round": 12582912,
	"minusLn2High": -0.693359375, "minusLn2Low": 2.12194440e-4,
	"exp5": 1.9875691500e-4, "exp4": 1.3981999507e-3, "exp3": 8.3334519073e-3,
	"exp2": 4.1665795894e-2, "exp1": 1.6666665459e-1, "exp0": 5.0000001201e-1,
	"one": 1, "signBit": float32(math.Copysign(0, -1)),
}

// exp replaces x by e^x, by the steps of kernel.Exp, using two other registers.
func (m machine) exp(x, a, b string) {
	m.move(a, m.name("expLow"))
	m.do("max", x, a, x)
	m.move(a, m.name("expHigh"))
	m.do("min", x, a, x)
	m.polynomial(a, x, m.name("log2E"), m.name("round")) // t
	m.do("-", b, a, m.name("round"))                     // n
	m.do("fma", x, b, m.name("minusLn2High"))
	m.do("fma", x, b, m.name("minusLn2Low")) // r
	m.polynomial(b, x, m.name("exp5"), m.name("exp4"), m.name("exp3"), m.name("exp2"), m.name("exp1"), m.name("exp0"))
	m.do("*", b, b, x)        // p·r
	m.do("scaleAdd", b, x, x) // p·r·r + r
	m.do("+", b, b, m.name("one"))
	m.do("shl23", a, a, a)
	m.do("addInt", a, a, m.name("one"))
	m.do("*", x, a, b)
}

// denominator sets s to 1+e^-x.
func (m machine) denominator(x, s, a, b string) {
	m.do("^", s, x, m.name("signBit"))
	m.exp(s, a, b)
	m.do("+", s, s, m.name("one"))
}

// siluBackward replaces x by the derivative of x·sigmoid(x), times y.
func (m machine) siluBackward(x, s, a, b string) {
	m.denominator(x, s, a, b)
	m.move(a, m.name("one"))
	m.do("/", s, a, s)
	m.move(a, m.name("one"))
	m.do("-", b, a, s)
	m.do("scaleAdd", x, b, a)
	m.do("*", x, x, s)
	m.do("*", x, x, m.at("y"))
}

// An expKernel replaces x by its result, and has three more registers.
type expKernel struct {
	op, name string
	replace  func(m machine, x, s, a, b string)
}

var siluKernels = []expKernel{
	{"opSiLU", "silu", func(m machine, x, s, a, b string) {
		m.denominator(x, s, a, b)
		m.do("/", x, x, s)
	}},
	{"opSiLUBackward", "siluBackward", machine.siluBackward},
	{"opSiLUBackwardAdd", "siluBackwardAdd", func(m machine, x, s, a, b string) {
		m.siluBackward(x, s, a, b)
		m.do("+", x, x, m.at("d"))
	}},
}

var tanhKernel = expKernel{"opTanh", "tanh", func(m machine, x, a, b, _ string) {
	m.do("+", x, x, x)
	m.exp(x, a, b)
	m.do("-", a, x, m.name("one"))
	m.do("+", x, x, m.name("one"))
	m.do("/", x, a, x)
}}

func (k expKernel) write(m machine, u int) {
	x, s, a, b := m.chain(4 * u)
	m.move(x, m.at("x"))
	k.replace(m, x, s, a, b)
	m.move(m.at("d"), x)
}

func (t *target) expPlanes(kernels ...expKernel) {
	for _, k := range kernels {
		t.plane(stream{op: k.op, name: k.name, unroll: 3, mixed: true, setup: func() { t.keep(expConstants) }, one: func(u, off int) { k.write(t.machine(off, nil), u) }})
	}
}

func (t *arm64) expPlanes(kernels ...expKernel) {
	for _, k := range kernels {
		t.stepPlane(neonStream{op: k.op, name: k.name, size: 2}, nil, nil, k.write)
	}
}
