package main

import (
	"math"
	"slices"
)

// The constants of kernel/exp2.go.
var exp2Factors = [...]float32{0.0013264727, 0.009671513, 0.055507336, 0.24022242, 0.693147, 1}

const (
	exp2Limit  = 100
	exp2Round  = 12582912 + 127
	minusLog2E = -math.Log2E
	minusLn2   = -math.Ln2
)

// keepExp2 loads the constants of scale·2^t and some more into the registers from first on, the
// most used first, as far as there are any.
func (t *target) keepExp2(first int, scale float32, more ...float32) {
	values := append(more, exp2Round, scale)
	for _, f := range exp2Factors[1 : len(exp2Factors)-1] {
		values = append(values, scale*f)
	}
	resident := map[string]int{}
	for i, f := range values[:min(len(values), t.regs-first)] {
		t.p("VMOVUPS %s, %s", t.unnamed(f), t.v(first+i))
		resident[nameOf(f)] = first + i
	}
	t.resident = resident
}

// exp2Parts sets rest and power from x, which it changes.
func (m machine) exp2Parts(x, rest, power string, scale float32) {
	m.do("+", power, x, m.of(exp2Round))
	m.do("-", rest, power, m.of(exp2Round))
	m.do("-", x, x, rest)
	m.do("shl23", power, power, power)
	m.polynomial(rest, x, m.scaled(scale, exp2Factors[:])...)
}

// siluDivisor sets x to t, and d to its kernel.siluDivisor.
func (m machine) siluDivisor(x, d, a, b string) {
	m.move(x, m.at("x"))
	m.do("scaleAdd", x, m.vector(1), m.vector(2))
	m.do("max", a, x, m.of(-exp2Limit))
	m.do("min", a, a, m.of(exp2Limit))
	m.exp2Parts(a, d, b, minusLog2E)
	m.do("scaleAdd", d, b, m.of(minusLog2E))
}

func siluBase2(m machine, chain int) {
	x, d, a, b := m.chain(4 * chain)
	m.siluDivisor(x, d, a, b)
	m.do("/", x, x, d)
	m.move(m.at("d"), x)
}

// siluBase2Backward also adds to vectors 4 and 5, which storeSums writes back.
func siluBase2Backward(m machine, chain int) {
	x, s, a, b := m.chain(4 * chain)
	m.siluDivisor(x, s, a, b)
	m.move(a, m.of(minusLog2E))
	m.do("/", s, a, s)
	m.do("*", x, x, m.of(minusLn2))
	m.do("copy", a, s, s)
	m.do("fms", a, s, s)
	m.do("scaleAdd", x, a, s)
	m.do("*", x, x, m.at("y"))
	m.move(m.at("d"), x)
	m.move(a, m.at("x"))
	m.do("-", a, a, m.vector(0))
	m.do("+", m.vector(4), m.vector(4), x)
	m.do("fma", m.vector(5), a, x)
}

func storeSums(m machine) {
	m.move(m.slot(4), m.vector(4))
	m.move(m.slot(5), m.vector(5))
}

// siluBase2Planes take whole pixels with any register, so that lines arrive from memory at an even
// pace. Two or three chains of four registers run in turns; those after them hold the vectors kept.
func (t *target) siluBase2Planes() {
	parts, unroll := 64/t.width, 1
	if parts == 1 {
		unroll = 3
	}
	first := 4 * parts * unroll // free register
	plane := func(op, name string, kept []int, fetch func(off int), one func(m machine, chain int), finish func(machine)) {
		of := func(off, part int) machine {
			m := t.machine(off+part*t.width, nil)
			m.vector = func(i int) string {
				if k := slices.Index(kept, i); k >= 0 {
					return t.v(first + k*parts + part)
				}
				return m.slot(i)
			}
			return m
		}
		t.plane(stream{op: op, name: name, unroll: unroll, mixed: true, setup: func() {
			for i := range len(kept) * parts {
				m := of(0, i%parts)
				m.move(m.vector(kept[i/parts]), m.slot(kept[i/parts]))
			}
			t.keepExp2(first+len(kept)*parts, minusLog2E)
		}, one: func(u, off int) {
			fetch(off)
			t.interleave(parts, func(part int) { one(of(off, part), u*parts+part) })
		}, finish: func() {
			for part := range parts {
				finish(of(0, part))
			}
		}})
	}
	plane("opSiLUBase2", "siluBase2", []int{1}, func(off int) {
		t.p("PREFETCHT0 %d(R8)(AX*1)", off+fetchAhead)
		t.p("PREFETCHT1 %d(R10)(AX*1)", off)
	}, siluBase2, func(machine) {})
	plane("opSiLUBase2Backward", "siluBase2Backward", []int{1, 4, 5}, func(off int) {
		t.p("PREFETCHT0 %d(R9)(AX*1)", off+fetchAhead)
		t.p("PREFETCHT0 %d(R10)(AX*1)", off+fetchAhead)
	}, siluBase2Backward, storeSums)
}

func (t *arm64) siluBase2Planes() {
	t.stepPlane(neonStream{op: "opSiLUBase2", name: "siluBase2", size: 2, passes: true}, nil, nil, siluBase2)
	t.stepPlane(neonStream{op: "opSiLUBase2Backward", name: "siluBase2Backward", size: 2, passes: true}, nil, storeSums, siluBase2Backward)
}
