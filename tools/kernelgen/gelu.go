package main

import "math"

// The constants of kernel/gelu.go.
var geluFactors = [...]float32{3.0036396e-05, 0.000518993021, 0.00393318713, 0.0176834674, 0.0546515539, 0.128942582, 0.248944934, 0.398836223, 0.499998274}

const (
	geluLow      = -6
	geluExponent = minusLog2E / 2
	geluDensity  = 0.3989422804
)

var signBit = float32(math.Copysign(0, -1))

// tailFactors returns the polynomial's coefficients for kernel.normalTail.
func tailFactors(linear float32) []float32 {
	factors := geluFactors
	factors[len(factors)-2] += linear
	return factors[:]
}

// A geluKernel makes its result in x of n, which is −|x| above geluLow, and of the tail at n.
type geluKernel struct {
	op, name string
	linear   float32
	finish   func(m machine, x, n, tail, free string)
}

var geluKernels = []geluKernel{
	{"opGELU", "gelu", 0, func(m machine, x, n, tail, zero string) {
		m.clear(zero)
		m.do("max", x, x, zero)
		m.do("fma", x, tail, n)
	}},
	{"opGELUBackward", "geluBackward", geluDensity, func(m machine, x, _, tail, half string) {
		m.move(half, m.of(0.5))
		m.do("-", tail, half, tail)
		m.do("&", x, x, m.of(signBit))
		m.do("^", x, x, tail)
		m.do("+", x, x, half)
		m.do("*", x, x, m.at("y"))
	}},
}

// write returns the register of the result.
func (k geluKernel) write(m machine, u int) string {
	n, a, b, c := m.chain(4 * u)
	m.move(a, m.at("x"))
	m.do("|", a, a, m.of(signBit))
	m.move(n, m.of(geluLow))
	m.do("max", n, n, a) // NaN stays
	m.do("*", a, n, m.of(geluExponent))
	m.do("*", a, a, n)
	m.exp2Parts(a, b, c, 1)
	m.do("*", b, b, c)
	m.polynomial(a, n, m.scaled(1, tailFactors(k.linear))...)
	m.do("*", a, a, b)
	m.move(b, m.at("x"))
	k.finish(m, b, n, a, c)
	return b
}

// geluPlanes run three chains of four registers in turns.
func (t *target) geluPlanes() {
	for _, k := range geluKernels {
		setup := func() {
			t.keepExp2(12, 1, append([]float32{signBit, geluLow, geluExponent}, tailFactors(k.linear)[1:]...)...)
		}
		t.plane(stream{op: k.op, name: k.name, unroll: 3, mixed: true, whole: true, setup: setup, one: func(u, off int) {
			m := t.machine(off, nil)
			result := k.write(m, u)
			if k.linear != 0 {
				t.p("PREFETCHT0 %d(R9)(AX*1)", off+fetchAhead)
			}
			m.move(m.at("d"), result)
		}})
	}
}

func (t *arm64) geluPlanes() {
	for _, k := range geluKernels {
		t.stepPlane(neonStream{op: k.op, name: k.name, size: 2}, nil, nil, func(m machine, u int) { m.move(m.at("d"), k.write(m, u)) })
	}
}
