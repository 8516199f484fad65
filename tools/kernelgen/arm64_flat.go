package main

import "fmt"

// neonFlat says how a kernel on flat vectors works: dst, x, y and z are in R1
// to R4, and scalar i of the arguments is in every lane of s(i).
type neonFlat struct {
	op, name string
	scalars  int
	open     func(g *group, s []vec) (one, finish func())
}

func (t *arm64) flat(f neonFlat) {
	t.open("flat", f.name, key{op: f.op})
	pointers := registers(1, 4)
	for i, tensor := range []string{"dst", "x", "y", "z"} {
		t.field("flatArgs", tensor, pointers[i])
	}
	t.field("flatArgs", "n", "R5") // groups of 16 floats
	g := &group{arm64: t, size: 4}
	var scalars []vec
	t.p("MOVD $flatArgs_s(R0), R6")
	for range f.scalars {
		s := vec{g.take(1), 0}
		t.p("VLD1R.P 4(R6), [V%d.S4]", s.first)
		scalars = append(scalars, s)
	}
	one, finish := f.open(g, scalars)
	t.label("loop")
	one()
	for _, r := range pointers {
		t.p("ADD $64, %s", r)
	}
	t.next("R5", "loop")
	if finish != nil {
		finish()
	}
	t.end()
}

// flats writes the kernels by the steps of flatPortable.
func (t *arm64) flats() {
	const dst, x, y, z = "R1", "R2", "R3", "R4"
	for _, f := range flatFormulas {
		t.flat(neonFlat{f.op(), f.name, f.scalars(), func(g *group, s []vec) (one, finish func()) {
			steps, m := g.steps(dst, x, y, z)
			for i, scalar := range s {
				steps.registers[fmt.Sprint("s", i)] = scalar
			}
			return func() { f.write(m) }, nil
		}})
	}
	// A NaN stays in FMAX and FMIN, and a bit of numbers is lost.
	t.flat(neonFlat{"opClamp", "clamp", 2, func(g *group, s []vec) (one, finish func()) {
		a, equal, numbers := g.wide(), g.wide(), g.wide()
		g.do("fcmeq", numbers, s[0], s[0])
		return func() {
			g.get(dst, 0, a)
			g.do("fcmeq", equal, a, a)
			g.do("and", numbers, numbers, equal)
			g.do("fmax", a, a, s[0])
			g.do("fmin", a, a, s[1])
			g.put(a, dst, 0)
		}, func() { g.findCleared(numbers) }
	}})
	t.flat(neonFlat{"opMinMax", "minMax", 0, func(g *group, _ []vec) (one, finish func()) {
		a, low, high := g.wide(), g.wide(), g.wide()
		g.get(x, 0, low)
		g.get(x, 0, high)
		finish = func() {
			t.field("flatArgs", "dst", dst)
			t.field("flatArgs", "y", y)
			g.put(low, dst, 0)
			g.put(high, y, 0)
		}
		return func() {
			g.get(x, 0, a)
			g.do("fmin", low, low, a)
			g.do("fmax", high, high, a)
		}, finish
	}})
	t.flat(neonFlat{"opAddRounded", "addRounded", 2, func(g *group, s []vec) (one, finish func()) {
		a, small, always := g.wide(), g.wide(), g.wide()
		g.do("fcmeq", always, s[1], s[1])
		return func() {
			g.get(x, 0, a)
			g.do("fmul", a, a, s[0])
			g.do("facgt", small, s[1], a)
			g.do("and", always, always, small)
			g.do("and", a, a, small)
			g.do("fcvtns", a, a)
			g.get(dst, 0, small)
			g.do("add", a, a, small)
			g.put(a, dst, 0)
		}, func() { g.findCleared(always) }
	}})
}

// findCleared reports whether a bit of four registers is clear.
func (g *group) findCleared(mask vec) {
	first := mask.first
	g.op("and", first, first, first+1)
	g.op("and", first+2, first+2, first+3)
	g.op("and", first, first, first+2)
	g.p("VMOV V%d.D[0], R6", first)
	g.p("VMOV V%d.D[1], R7", first)
	g.p("AND R6, R7")
	g.p("MVN R7, R7")
	g.p("MOVD R7, flatArgs_found(R0)")
}
