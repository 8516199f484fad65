package main

import (
	"fmt"
	"math"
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
func (t *target) exp2Parts(x, rest, power string, scale float32) {
	t.p("VADDPS %s, %s, %s", t.unnamed(exp2Round), x, power)
	t.p("VSUBPS %s, %s, %s", t.unnamed(exp2Round), power, rest)
	t.p("VSUBPS %s, %[2]s, %[2]s", rest, x)
	t.p("VPSLLD $23, %[1]s, %[1]s", power)
	t.p("VMOVUPS %s, %s", t.unnamed(scale*exp2Factors[0]), rest)
	for _, f := range exp2Factors[1:] {
		t.p("VFMADD213PS %s, %s, %s", t.unnamed(scale*f), x, rest)
	}
}

// siluBase2Planes take whole pixels with any register, so that lines arrive from memory at an even
// pace. Two or three chains of four registers run in turns; those from 12 on hold vectors.
func (t *target) siluBase2Planes() {
	parts, unroll := 64/t.width, 1
	if parts == 1 {
		unroll = 3
	}
	first := 4 * parts * unroll // free register
	vector := func(i, part int) string { return fmt.Sprintf("%d(DX)", 64*i+part*t.width) }
	kept := func(i, part int) string { return t.v(first + i*parts + part) }
	keep := func(vectors ...int) {
		for i, v := range vectors {
			for part := range parts {
				t.p("VMOVUPS %s, %s", vector(v, part), kept(i, part))
			}
		}
		t.keepExp2(first+len(vectors)*parts, minusLog2E)
	}
	// each sets x to t and d to its siluDivisor, and goes on with a and b free.
	each := func(u, off int, then func(x, d, a, b string, off, part int)) {
		t.interleave(parts, func(part int) {
			r, off := 4*(u*parts+part), off+part*t.width
			x, d, a, b := t.v(r), t.v(r+1), t.v(r+2), t.v(r+3)
			t.p("VMOVUPS %d(R9)(AX*1), %s", off, x)
			t.p("VFMADD213PS %s, %s, %s", vector(2, part), kept(0, part), x)
			t.p("VMAXPS %s, %s, %s", t.unnamed(-exp2Limit), x, a)
			t.p("VMINPS %s, %[2]s, %[2]s", t.unnamed(exp2Limit), a)
			t.exp2Parts(a, d, b, minusLog2E)
			t.p("VFMADD213PS %s, %s, %s", t.unnamed(minusLog2E), b, d)
			then(x, d, a, b, off, part)
		})
	}
	t.plane(stream{op: "opSiLUBase2", name: "siluBase2", unroll: unroll, mixed: true, setup: func() { keep(1) }, one: func(u, off int) {
		t.p("PREFETCHT0 %d(R8)(AX*1)", off+fetchAhead)
		t.p("PREFETCHT1 %d(R10)(AX*1)", off)
		each(u, off, func(x, d, _, _ string, off, _ int) {
			t.p("VDIVPS %s, %[2]s, %[2]s", d, x)
			t.p("VMOVUPS %s, %d(R8)(AX*1)", x, off)
		})
	}})
	t.plane(stream{op: "opSiLUBase2Backward", name: "siluBase2Backward", unroll: unroll, mixed: true, setup: func() { keep(1, 4, 5) }, one: func(u, off int) {
		t.p("PREFETCHT0 %d(R9)(AX*1)", off+fetchAhead)
		t.p("PREFETCHT0 %d(R10)(AX*1)", off+fetchAhead)
		each(u, off, func(x, s, a, _ string, off, part int) {
			t.p("VMOVUPS %s, %s", t.unnamed(minusLog2E), a)
			t.p("VDIVPS %s, %s, %[1]s", s, a)
			t.p("VMULPS %s, %[2]s, %[2]s", t.unnamed(minusLn2), x)
			t.p("VMOVAPS %s, %s", s, a)
			t.p("VFNMADD231PS %[1]s, %[1]s, %s", s, a)
			t.p("VFMADD213PS %s, %s, %s", s, a, x)
			t.p("VMULPS %d(R10)(AX*1), %[2]s, %[2]s", off, x)
			t.p("VMOVUPS %s, %d(R8)(AX*1)", x, off)
			t.p("VMOVUPS %d(R9)(AX*1), %s", off, a)
			t.p("VSUBPS %s, %[2]s, %[2]s", vector(0, part), a)
			t.p("VADDPS %s, %[2]s, %[2]s", x, kept(1, part))
			t.p("VFMADD231PS %s, %s, %s", x, a, kept(2, part))
		})
	}, finish: func() {
		for part := range parts {
			t.p("VMOVUPS %s, %s", kept(1, part), vector(4, part))
			t.p("VMOVUPS %s, %s", kept(2, part), vector(5, part))
		}
	}})
}
