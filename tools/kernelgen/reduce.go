package main

import "slices"

// A reduction adds to vectors of the arguments. It keeps four chains for each, of the columns congruent modulo 4,
// in the first registers.
type reduction struct {
	name        string
	reads, sums []int // vectors
	one         func(m machine, u int)
}

var reductions = []reduction{
	{"sum", nil, []int{0}, func(m machine, u int) { m.do("+", m.register(u), m.register(u), m.at("x")) }},
	{"squares", []int{0}, []int{1}, func(m machine, u int) { m.addSquare(u, m.vector(0)) }},
	{"squaredDifference", nil, []int{0}, func(m machine, u int) { m.addSquare(u, m.at("y")) }},
	{"normSums", []int{0, 3}, []int{4, 5}, func(m machine, u int) {
		x, dz := m.register(10), m.register(11)
		m.move(x, m.at("x"))
		m.do("-", x, x, m.vector(0))
		m.do("*", x, x, m.vector(3))
		m.move(dz, m.at("y"))
		m.do("+", m.register(u), m.register(u), dz)
		m.do("fma", m.register(4+u), x, dz)
	}},
}

// addSquare adds that of x less a centre to chain u.
func (m machine) addSquare(u int, centre string) {
	x := m.register(4 + u%m.copies)
	m.move(x, m.at("x"))
	m.do("-", x, x, centre)
	m.do("fma", m.register(u), x, x)
}

func (r reduction) begin(m machine) {
	for i := range 4 * len(r.sums) {
		m.clear(m.register(i))
	}
}

// fold adds (s0+s1) + (s2+s3) to each vector.
func (r reduction) fold(m machine) {
	for i, vector := range r.sums {
		s0, s1, s2, s3 := m.chain(4 * i)
		m.do("+", s0, s0, s1)
		m.do("+", s2, s2, s3)
		m.do("+", s0, s0, s2)
		m.do("+", s0, s0, m.slot(vector))
		m.move(m.slot(vector), s0)
	}
}

func (t *target) reductions() {
	for _, r := range reductions {
		vector := func(i int) string { return t.v(8 + slices.Index(r.reads, i)) }
		m := t.machine(0, vector)
		setup := func() {
			r.begin(m)
			for _, i := range r.reads {
				m.move(vector(i), m.slot(i))
			}
		}
		t.plane(stream{op: opOf(r.name), name: r.name, unroll: 4, setup: setup, finish: func() { r.fold(m) }, one: func(u, off int) { r.one(t.machine(off, vector), u) }})
	}
}

func (t *arm64) reductions() {
	for _, r := range reductions {
		t.stepPlane(neonStream{op: opOf(r.name), name: r.name, size: 4 / len(r.sums), passes: true, chains: true}, r.begin, r.fold, r.one)
	}
}
