package main

import (
	"fmt"
	"strings"
)

// A plane kernel walks rows of pixels. dst, x and y of the current row are in
// R8, R9 and R10, the byte offset within the row in AX.

// stream says how a plane kernel uses its tensors.
type stream struct {
	op     string // constant of package kernel
	name   string
	unroll int
	// setup loads vectors; one processes the pixel at AX + off, where u numbers
	// the copies of an unrolled loop.
	setup func()
	one   func(u, off int)
	// mixed interleaves the copies, which then must not share registers: for
	// long chains of operations.
	mixed bool
	// whole takes all lanes of a pixel in one call, so that half registers walk the memory once.
	whole bool
	// finish stores the sums of a reduction.
	finish func()
	// scaleDst and scaleX are 2 where that tensor has twice the height and width.
	scaleDst, scaleX int
}

func (t *target) plane(s stream) {
	t.open("plane", s.name, key{op: s.op})
	t.p("MOVQ planeArgs_dst(DI), R8")
	t.p("MOVQ planeArgs_x(DI), R9")
	t.p("MOVQ planeArgs_y(DI), R10")
	t.p("MOVQ planeArgs_dRow(DI), R11")
	t.p("MOVQ planeArgs_xRow(DI), R12")
	t.p("MOVQ planeArgs_yRow(DI), R13")
	t.p("SHLQ $2, R11")
	t.p("SHLQ $2, R12")
	t.p("SHLQ $2, R13")
	t.p("MOVQ planeArgs_rows(DI), BX")
	t.p("MOVQ planeArgs_v(DI), DX")
	if s.setup != nil {
		s.setup()
	}
	if one := s.one; s.whole {
		s.one = func(u, off int) {
			for part := 0; part < 64; part += t.width {
				one(u, off+part)
			}
		}
	}
	t.label("row")
	t.p("MOVQ planeArgs_cols(DI), CX")
	t.p("XORQ AX, AX")
	if s.unroll > 1 {
		t.p("SUBQ $%d, CX", s.unroll)
		t.p("JLT tail")
		t.label("main")
		if s.mixed {
			t.interleave(s.unroll, func(u int) { s.one(u, 64*u) })
		} else {
			for u := range s.unroll {
				s.one(u, 64*u)
			}
		}
		t.p("ADDQ $%d, AX", 64*s.unroll)
		t.p("SUBQ $%d, CX", s.unroll)
		t.p("JGE main")
		t.label("tail")
		t.p("ADDQ $%d, CX", s.unroll)
		// The tail's pixels are distinct copies, for reductions depend on the
		// column modulo the unrolling.
		for u := range s.unroll - 1 {
			t.p("DECQ CX")
			t.p("JLT next")
			s.one(u, 64*u)
		}
	} else {
		t.label("main")
		s.one(0, 0)
		t.p("ADDQ $64, AX")
		t.p("DECQ CX")
		t.p("JNZ main")
	}
	t.label("next")
	for _, r := range []struct {
		pointer, step string
		scale         int
	}{{"R8", "R11", s.scaleDst}, {"R9", "R12", s.scaleX}, {"R10", "R13", 1}} {
		t.p("ADDQ %s, %s", r.step, r.pointer)
		if r.scale == 2 {
			t.p("ADDQ %s, %s", r.step, r.pointer)
		}
	}
	t.p("DECQ BX")
	t.p("JNZ row")
	if s.finish != nil {
		s.finish()
	}
	t.end()
}

func (t *target) planes() {
	t.formulaPlanes()
	t.simplePlanes()
	t.expPlanes(siluKernels...)
	t.siluBase2Planes()
	t.expPlanes(tanhKernel)
	t.geluPlanes()
	t.reductions()
	t.quads()
	t.softmax()
}

// vectors loads the first n vectors of the arguments into registers from on.
func (t *target) vectors(from, n int) {
	for i := range n {
		t.p("VMOVUPS %d(DX), %s", 64*i, t.v(from+i))
	}
}

func (t *target) simplePlanes() {
	load := func(p string, off int, r string) { t.p("VMOVUPS %d(%s)(AX*1), %s", off, p, r) }
	store := func(r string, off int) { t.p("VMOVUPS %s, %d(R8)(AX*1)", r, off) }
	const v0 = 15 // holds zeros
	zero := func() { t.p("VXORPS %[1]s, %[1]s, %[1]s", t.v(v0)) }

	// Stores past the caches are of all lanes at once, for half a line is slow.
	around := func(u, off int, change func(u, off int)) {
		load("R9", off, t.v(u))
		change(u, off)
		t.p("VMOVNTPS %s, %d(R8)(AX*1)", t.v(u), off)
	}
	fence := func() { t.p("SFENCE") } // a goroutine may go on on another processor
	t.plane(stream{op: "opCopyAround", name: "copyAround", whole: true, unroll: 4, one: func(u, off int) {
		around(u, off, func(int, int) {})
	}, finish: fence})
	t.plane(stream{op: "opAddAround", name: "addAround", whole: true, unroll: 4, one: func(u, off int) {
		around(u, off, func(u, off int) { t.p("VADDPS %d(R10)(AX*1), %[2]s, %[2]s", off, t.v(u)) })
	}, finish: fence})
	t.plane(stream{op: "opReLU", name: "relu", whole: true, unroll: 4, setup: zero, one: func(u, off int) {
		t.p("VMAXPS %d(R9)(AX*1), %s, %s", off, t.v(v0), t.v(u))
		store(t.v(u), off)
	}})
	gate := func(u, off int) {
		load("R9", off, t.v(u))
		if t == avx512 {
			t.p("VCMPPS $0x1e, %s, %s, K1", t.v(v0), t.v(u))
			t.p("VMOVUPS.Z %d(R10)(AX*1), K1, %s", off, t.v(u))
			return
		}
		t.p("VCMPPS $0x1e, %[1]s, %[2]s, %[2]s", t.v(v0), t.v(u))
		t.p("VANDPS %d(R10)(AX*1), %[2]s, %[2]s", off, t.v(u))
	}
	t.plane(stream{op: "opReLUBackward", name: "reluBackward", whole: true, unroll: 4, setup: zero, one: func(u, off int) {
		gate(u, off)
		store(t.v(u), off)
	}})
	t.plane(stream{op: "opReLUBackwardAdd", name: "reluBackwardAdd", unroll: 4, setup: zero, one: func(u, off int) {
		gate(u, off)
		t.p("VADDPS %d(R8)(AX*1), %[2]s, %[2]s", off, t.v(u))
		store(t.v(u), off)
	}})
}

// fetchAhead is how far ahead of their use lines are fetched, in bytes.
const fetchAhead = 4096

// oneRegister holds a formula's 1, and the registers after it its vectors.
const oneRegister = 11

func (t *target) formulaPlanes() {
	for _, f := range planeFormulas {
		setup := func() {
			if t.vectors(oneRegister+1, f.scalars()); strings.Contains(f.text, "one") {
				t.p("VMOVUPS %s, %s", t.constant("one", 1), t.v(oneRegister))
				t.resident = map[string]int{"one": oneRegister}
			}
		}
		t.plane(stream{op: f.op(), name: f.name, whole: f.name == "copy" || f.name == "add", unroll: 4, setup: setup, one: func(u, off int) {
			if f.name == "affine" || strings.HasPrefix(f.name, "norm") { // a store otherwise waits for its line
				t.p("PREFETCHT0 %d(R8)(AX*1)", off+fetchAhead)
			}
			if f.name == "affine" { // the next op's input, while this one computes
				t.p("PREFETCHT1 %d(R10)(AX*1)", off)
			}
			m := t.machine(off, func(i int) string { return t.v(oneRegister + 1 + i) })
			m.register = func(i int) string { return t.v(u + 4*i) }
			f.write(m)
		}})
	}
}

// quads are the ops between a plane and one of twice its height and width. SI
// addresses the second row of the larger plane.
func (t *target) quads() {
	upper := func(p string, off int) []string {
		at := func(row string, off int) string { return fmt.Sprintf("%d(%s)(AX*2)", off, row) }
		return []string{at(p, off), at(p, off+64), at("SI", off), at("SI", off+64)}
	}
	t.plane(stream{op: "opUpsample", name: "upsample", unroll: 1, scaleDst: 2, one: func(u, off int) {
		t.p("LEAQ (R8)(R11*1), SI")
		t.p("VMOVUPS (R9)(AX*1), %s", t.v(0))
		for _, d := range upper("R8", off) {
			t.p("VMOVUPS %s, %s", t.v(0), d)
		}
	}})
	gather := func() {
		t.p("LEAQ (R9)(R12*1), SI")
		q := upper("R9", 0)
		t.p("VMOVUPS %s, %s", q[0], t.v(0))
		t.p("VADDPS %s, %[2]s, %[2]s", q[1], t.v(0))
		t.p("VMOVUPS %s, %s", q[2], t.v(1))
		t.p("VADDPS %s, %[2]s, %[2]s", q[3], t.v(1))
		t.p("VADDPS %s, %[2]s, %[2]s", t.v(1), t.v(0))
	}
	t.plane(stream{op: "opUpsampleBackward", name: "upsampleBackward", unroll: 1, scaleX: 2, one: func(u, off int) {
		gather()
		t.p("VMOVUPS %s, (R8)(AX*1)", t.v(0))
	}})
	t.plane(stream{op: "opUpsampleBackwardAdd", name: "upsampleBackwardAdd", unroll: 1, scaleX: 2, one: func(u, off int) {
		gather()
		t.p("VADDPS (R8)(AX*1), %[1]s, %[1]s", t.v(0))
		t.p("VMOVUPS %s, (R8)(AX*1)", t.v(0))
	}})
	// maximum leaves the four pixels in registers 0 to 3, their maximum in 4.
	maximum := func(off int) {
		t.p("LEAQ (R9)(R12*1), SI")
		for i, q := range upper("R9", off) {
			t.p("VMOVUPS %s, %s", q, t.v(i))
		}
		t.p("VMAXPS %s, %s, %s", t.v(1), t.v(0), t.v(4))
		t.p("VMAXPS %s, %[2]s, %[2]s", t.v(2), t.v(4))
		t.p("VMAXPS %s, %[2]s, %[2]s", t.v(3), t.v(4))
	}
	t.plane(stream{op: "opMaxPool", name: "maxPool", whole: true, unroll: 1, scaleX: 2, one: func(u, off int) {
		maximum(off)
		t.p("VMOVUPS %s, %d(R8)(AX*1)", t.v(4), off)
	}})
	// nine calls each with the address of every pixel of a window, which pointer walks.
	nine := func(plane, stride, pointer string, each func(i int, at string)) {
		t.p("MOVQ %s, %s", plane, pointer)
		for i := range 9 {
			if i > 0 && i%3 == 0 {
				t.p("ADDQ %s, %s", stride, pointer)
			}
			each(i, fmt.Sprintf("%d(%s)(AX*2)", 64*(i%3), pointer))
		}
	}
	// wideMaximum leaves that of a window in register 4.
	wideMaximum := func() {
		nine("R9", "R12", "SI", func(i int, at string) {
			if i == 0 {
				t.p("VMOVUPS %s, %s", at, t.v(4))
				return
			}
			t.p("VMAXPS %s, %[2]s, %[2]s", at, t.v(4))
		})
	}
	t.plane(stream{op: "opMaxPoolWide", name: "maxPoolWide", unroll: 1, scaleX: 2, one: func(u, off int) {
		wideMaximum()
		t.p("VMOVUPS %s, (R8)(AX*1)", t.v(4))
	}})
	t.plane(stream{op: "opMaxPoolWideBackward", name: "maxPoolWideBackward", unroll: 1, scaleX: 2, scaleDst: 2, one: func(u, off int) {
		wideMaximum()
		t.p("VMOVUPS (R10)(AX*1), %s", t.v(5))
		t.noMaximumYet()
		t.p("MOVQ R9, SI")
		nine("R8", "R11", "DX", func(i int, at string) {
			if i > 0 && i%3 == 0 {
				t.p("ADDQ R12, SI")
			}
			t.p("VMOVUPS %d(SI)(AX*2), %s", 64*(i%3), t.v(0))
			t.addAtFirstMaximum(0, at)
		})
	}})
	t.plane(stream{op: "opMaxPoolBackward", name: "maxPoolBackward", whole: true, unroll: 1, scaleX: 2, scaleDst: 2, one: func(u, off int) {
		maximum(off)
		t.p("LEAQ (R8)(R11*1), SI")
		t.p("VMOVUPS %d(R10)(AX*1), %s", off, t.v(5))
		t.noMaximumYet()
		for i, at := range upper("R8", off) {
			t.addAtFirstMaximum(i, at)
		}
	}})
}

// noMaximumYet comes before a window's calls of addAtFirstMaximum.
func (t *target) noMaximumYet() {
	if t == avx512 {
		t.p("KXNORW K1, K1, K1") // lanes without a maximum so far
		return
	}
	t.p("VXORPS %[1]s, %[1]s, %[1]s", t.v(7)) // lanes with a maximum
}

// addAtFirstMaximum adds register 5 to a pixel, in the lanes in which register x is the first
// to equal register 4.
func (t *target) addAtFirstMaximum(x int, pixel string) {
	if t == avx512 {
		t.p("VCMPPS $0, %s, %s, K1, K2", t.v(4), t.v(x))
		t.p("KANDNW K1, K2, K1")
		t.p("VMOVUPS %s, %s", pixel, t.v(6))
		t.p("VADDPS %s, %[2]s, K2, %[2]s", t.v(5), t.v(6))
		t.p("VMOVUPS %s, %s", t.v(6), pixel)
		return
	}
	t.p("VCMPPS $0, %s, %s, %s", t.v(4), t.v(x), t.v(8))
	t.p("VANDNPS %s, %s, %s", t.v(8), t.v(7), t.v(9))
	t.p("VORPS %s, %[2]s, %[2]s", t.v(8), t.v(7))
	t.p("VMOVUPS %s, %s", pixel, t.v(6))
	t.p("VADDPS %s, %s, %s", t.v(5), t.v(6), t.v(10))
	t.p("VBLENDVPS %s, %s, %[3]s, %[3]s", t.v(9), t.v(10), t.v(6))
	t.p("VMOVUPS %s, %s", t.v(6), pixel)
}
