package main

import "math"

// The kernels of a softmax work on one row, R8, and its backward pass on that of R9 too. Three
// chains of three registers run in turns.

// softmaxRow is a kernel that is being written.
type softmaxRow struct {
	*target
	m, sum, scale string
}

const softmaxChains = 3

func (t *target) softmaxRow(name, op string) softmaxRow {
	r := softmaxRow{t, t.v(9), t.v(10), t.v(11)}
	t.open("plane", name, key{op: op})
	t.p("MOVQ planeArgs_dst(DI), R8")
	t.p("MOVQ planeArgs_x(DI), R9")
	t.p("MOVQ planeArgs_v(DI), DX")
	t.p("VMOVUPS (DX), %s", r.scale)
	t.p("VXORPS %[1]s, %[1]s, %[1]s", r.sum)
	return r
}

// pass walks the row. The steps of several columns come in the order of the columns.
func (r softmaxRow) pass(name string, one func(off int, x, a, b string)) {
	column := func(u int) { one(64*u, r.v(3*u), r.v(3*u+1), r.v(3*u+2)) }
	r.p("MOVQ planeArgs_cols(DI), CX")
	r.p("XORQ AX, AX")
	r.p("JMP %sLeft", name)
	r.label(name)
	r.interleave(softmaxChains, column)
	r.p("ADDQ $%d, AX", 64*softmaxChains)
	r.label(name + "Left")
	r.p("SUBQ $%d, CX", softmaxChains)
	r.p("JGE %s", name)
	r.p("ADDQ $%d, CX", softmaxChains)
	for u := range softmaxChains - 1 {
		r.p("DECQ CX")
		r.p("JLT %sDone", name)
		column(u)
	}
	r.label(name + "Done")
}

// forward writes a softmax whose exponential replaces x.
func (r softmaxRow) forward(exponential func(x, a, b string)) {
	r.p("VMOVUPS %s, %s", r.constant("minusInf", float32(math.Inf(-1))), r.m)
	r.pass("maximum", func(off int, _, _, _ string) { r.p("VMAXPS %d(R8)(AX*1), %[2]s, %[2]s", off, r.m) })
	r.pass("exponential", func(off int, x, a, b string) {
		r.p("VMOVUPS %d(R8)(AX*1), %s", off, x)
		r.p("VSUBPS %s, %[2]s, %[2]s", r.m, x)
		r.p("VMULPS %s, %[2]s, %[2]s", r.scale, x)
		exponential(x, a, b)
		r.p("VADDPS %s, %[2]s, %[2]s", x, r.sum)
		r.p("VMOVUPS %s, %d(R8)(AX*1)", x, off)
	})
	r.p("VMOVUPS %s, %s", r.expConstant("one"), r.m)
	r.p("VDIVPS %s, %s, %[1]s", r.sum, r.m)
	r.pass("quotient", func(off int, x, _, _ string) {
		r.p("VMULPS %d(R8)(AX*1), %s, %s", off, r.sum, x)
		r.p("VMOVUPS %s, %d(R8)(AX*1)", x, off)
	})
	r.end()
}

func (t *target) softmax() {
	r := t.softmaxRow("softmax", "opSoftmax")
	t.keepExp2(12, 1, -exp2Limit)
	r.forward(func(x, a, b string) {
		t.p("VMAXPS %[1]s, %s, %[1]s", x, t.unnamed(-exp2Limit)) // keeps NaN
		t.exp2Parts(x, a, b, 1)
		t.p("VMULPS %s, %s, %s", a, b, x)
	})

	r = t.softmaxRow("softmaxBackward", "opSoftmaxBackward")
	r.pass("dot", func(off int, x, _, _ string) {
		t.p("VMOVUPS %d(R9)(AX*1), %s", off, x)
		t.p("VFMADD231PS %d(R8)(AX*1), %s, %s", off, x, r.sum)
	})
	r.pass("gradient", func(off int, x, _, _ string) {
		t.p("VMOVUPS %d(R8)(AX*1), %s", off, x)
		t.p("VSUBPS %s, %[2]s, %[2]s", r.sum, x)
		t.p("VMULPS %d(R9)(AX*1), %[2]s, %[2]s", off, x)
		t.p("VMULPS %s, %[2]s, %[2]s", r.scale, x)
		t.p("VMOVUPS %s, %d(R8)(AX*1)", x, off)
	})
	t.end()
}
