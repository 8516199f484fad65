package main

import "math"

// softmaxRow is a kernel on one row of d, and in the backward pass of x too. sum begins at 0.
type softmaxRow struct {
	machine
	largest, sum, scale string
	// pass walks the row. The steps of several columns come in the order of the columns.
	pass func(name string, one func(m machine, x, a, b string))
}

func (r softmaxRow) forward() {
	r.do("set", r.largest, r.constant("minusInf", float32(math.Inf(-1))), "")
	r.pass("maximum", func(m machine, _, _, _ string) { m.do("larger", r.largest, r.largest, m.at("d")) })
	r.pass("exponential", func(m machine, x, a, b string) {
		m.move(x, m.at("d"))
		m.do("-", x, x, r.largest)
		m.do("*", x, x, r.scale)
		m.do("max", x, m.of(-exp2Limit), x) // keeps NaN
		m.exp2Parts(x, a, b, 1)
		m.do("*", x, b, a)
		m.do("+", r.sum, r.sum, x)
		m.move(m.at("d"), x)
	})
	r.move(r.largest, r.name("one"))
	r.do("/", r.sum, r.largest, r.sum)
	r.pass("quotient", func(m machine, x, _, _ string) {
		m.do("*", x, r.sum, m.at("d"))
		m.move(m.at("d"), x)
	})
}

func (r softmaxRow) backward() {
	r.pass("dot", func(m machine, x, _, _ string) {
		m.move(x, m.at("x"))
		m.do("fma", r.sum, x, m.at("d"))
	})
	r.pass("gradient", func(m machine, x, _, _ string) {
		m.move(x, m.at("d"))
		m.do("-", x, x, r.sum)
		m.do("*", x, x, m.at("x"))
		m.do("*", x, x, r.scale)
		m.move(m.at("d"), x)
	})
}

func (t *target) softmax() {
	r := t.softmaxRow("softmax")
	t.keepExp2(12, 1, -exp2Limit)
	r.forward()
	t.end()
	t.softmaxRow("softmaxBackward").backward()
	t.end()
}

func (t *target) softmaxRow(name string) softmaxRow {
	r := softmaxRow{t.machine(0, nil), t.v(9), t.v(10), t.v(11), t.softmaxPass}
	t.open("plane", name, key{op: opOf(name)})
	t.p("MOVQ planeArgs_dst(DI), R8")
	t.p("MOVQ planeArgs_x(DI), R9")
	t.p("MOVQ planeArgs_v(DI), DX")
	r.move(r.scale, "(DX)")
	r.clear(r.sum)
	return r
}

// softmaxPass runs three chains of three registers in turns.
func (t *target) softmaxPass(name string, one func(m machine, x, a, b string)) {
	const chains = 3
	column := func(u int) { one(t.machine(64*u, nil), t.v(3*u), t.v(3*u+1), t.v(3*u+2)) }
	t.p("MOVQ planeArgs_cols(DI), CX")
	t.p("XORQ AX, AX")
	t.p("JMP %sLeft", name)
	t.label(name)
	t.interleave(chains, column)
	t.p("ADDQ $%d, AX", 64*chains)
	t.label(name + "Left")
	t.p("SUBQ $%d, CX", chains)
	t.p("JGE %s", name)
	t.p("ADDQ $%d, CX", chains)
	for u := range chains - 1 {
		t.p("DECQ CX")
		t.p("JLT %sDone", name)
		column(u)
	}
	t.label(name + "Done")
}

func (t *arm64) softmax() {
	t.softmaxRow("softmax", softmaxRow.forward)
	t.softmaxRow("softmaxBackward", softmaxRow.backward)
}

// softmaxRow takes eight lanes at a time: R1 and R2 address the row in dst and x.
func (t *arm64) softmaxRow(name string, write func(softmaxRow)) {
	t.open("plane", name, key{op: opOf(name)})
	t.field("planeArgs", "dst", "R1")
	t.field("planeArgs", "x", "R2")
	t.field("planeArgs", "v", "R13")
	t.p("MOVD $2, R15")
	t.label("half")
	_, m := (&group{arm64: t, size: 2}).steps(dPixel, xPixel)
	r := softmaxRow{m, m.register(3), m.register(4), m.vector(0), func(label string, one func(m machine, x, a, b string)) {
		t.p("MOVD R1, %s", dPixel)
		t.p("MOVD R2, %s", xPixel)
		t.field("planeArgs", "cols", "R14")
		t.label(label)
		one(m, m.register(0), m.register(1), m.register(2))
		t.p("ADD $64, %s", dPixel)
		t.p("ADD $64, %s", xPixel)
		t.next("R14", label)
	}}
	m.clear(r.sum)
	write(r)
	for _, pointer := range []string{"R1", "R2", "R13"} {
		t.p("ADD $32, %s", pointer)
	}
	t.next("R15", "half")
	t.end()
}
