package main

import "fmt"

// flat says how a kernel on flat vectors works: dst, x, y and z are in R8 to
// R11, the byte offset in AX. Scalar i of the arguments is in every lane of s(i).
type flat struct {
	op, name      string
	scalars       int
	setup, finish func()
	one           func(off int)
}

func (t *target) flat(f flat) {
	t.open("flat", f.name, key{op: f.op})
	for i, tensor := range []string{"dst", "x", "y", "z"} {
		t.p("MOVQ flatArgs_%s(DI), R%d", tensor, 8+i)
	}
	t.p("MOVQ flatArgs_n(DI), CX") // groups of 16 floats
	for i := range f.scalars {
		t.p("VBROADCASTSS (flatArgs_s+%d)(DI), %s", 4*i, t.s(i))
	}
	if f.setup != nil {
		f.setup()
	}
	t.p("XORQ AX, AX")
	t.label("loop")
	for off := 0; off < 64; off += t.width {
		f.one(off)
	}
	t.p("ADDQ $64, AX")
	t.p("DECQ CX")
	t.p("JNZ loop")
	if f.finish != nil {
		f.finish()
	}
	t.end()
}

// s names the register of a scalar of a flat kernel.
func (t *target) s(i int) string { return t.v(t.regs - 1 - i) }

// flats writes the kernels by the steps of flatPortable.
func (t *target) flats() {
	at := func(pointer string, off int) string { return fmt.Sprintf("%d(%s)(AX*1)", off, pointer) }
	for _, f := range flatFormulas {
		t.flat(flat{op: f.op(), name: f.name, scalars: f.scalars(), one: func(off int) { f.write(t.machine(off, t.s)) }})
	}
	t.clamp(at)
	t.minMax(at)
	t.addRounded(at)
}

// finding writes a kernel that reports whether a comparison held anywhere. find leaves the lanes
// in which it does in K1, or in register 1.
func (t *target) finding(f flat, one func(off int, find func(predicate int, a, b string))) {
	now, ever := t.v(1), t.v(2)
	f.setup = func() {
		if t == avx512 {
			t.p("KXORW K2, K2, K2")
		} else {
			t.p("VXORPS %[1]s, %[1]s, %[1]s", ever)
		}
	}
	f.one = func(off int) {
		one(off, func(predicate int, a, b string) {
			if t == avx512 {
				t.p("VCMPPS $%d, %s, %s, K1", predicate, b, a)
				t.p("KORW K1, K2, K2")
			} else {
				t.p("VCMPPS $%d, %s, %s, %s", predicate, b, a, now)
				t.p("VORPS %s, %[2]s, %[2]s", now, ever)
			}
		})
	}
	f.finish = func() {
		if t == avx512 {
			t.p("KMOVW K2, AX")
		} else {
			t.p("VMOVMSKPS %s, AX", ever)
		}
		t.p("MOVQ AX, flatArgs_found(DI)")
	}
	t.flat(f)
}

// The predicates of VCMPPS.
const unordered, notLess = 3, 5

// clamp keeps NaN and reports it.
func (t *target) clamp(at func(pointer string, off int) string) {
	x := t.v(0)
	t.finding(flat{op: "opClamp", name: "clamp", scalars: 2}, func(off int, find func(int, string, string)) {
		t.p("VMOVUPS %s, %s", at("R8", off), x)
		find(unordered, x, x)
		t.p("VMAXPS %[1]s, %[2]s, %[1]s", x, t.s(0))
		t.p("VMINPS %[1]s, %[2]s, %[1]s", x, t.s(1))
		t.p("VMOVUPS %s, %s", x, at("R8", off))
	})
}

func (t *target) minMax(at func(pointer string, off int) string) {
	low := func(off int) string { return t.v(off / t.width) }
	high := func(off int) string { return t.v(2 + off/t.width) }
	both := func(ofLow, ofHigh string) func() {
		return func() {
			for off := 0; off < 64; off += t.width {
				t.p(ofLow, off, low(off))
				t.p(ofHigh, off, high(off))
			}
		}
	}
	t.flat(flat{
		op: "opMinMax", name: "minMax",
		setup:  both("VMOVUPS %d(R9), %s", "VMOVUPS %d(R9), %s"),
		finish: both("VMOVUPS %[2]s, %[1]d(R8)", "VMOVUPS %[2]s, %[1]d(R10)"),
		one: func(off int) {
			t.p("VMINPS %s, %[2]s, %[2]s", at("R9", off), low(off))
			t.p("VMAXPS %s, %[2]s, %[2]s", at("R9", off), high(off))
		},
	})
}

func (t *target) addRounded(at func(pointer string, off int) string) {
	x, size := t.v(0), t.v(3)
	t.finding(flat{op: "opAddRounded", name: "addRounded", scalars: 2}, func(off int, find func(int, string, string)) {
		t.p("VMULPS %s, %s, %s", at("R9", off), t.s(0), x)
		t.p("VANDPS %s, %s, %s", t.bits("magnitude", 1<<31-1), x, size)
		find(notLess, size, t.s(1))
		if t == avx512 {
			t.p("VXORPS %[1]s, %[1]s, K1, %[1]s", x)
		} else {
			t.p("VANDNPS %[1]s, %s, %[1]s", x, t.v(1))
		}
		t.p("VCVTPS2DQ %[1]s, %[1]s", x)
		t.p("VPADDD %s, %[2]s, %[2]s", at("R8", off), x)
		t.p("VMOVUPS %s, %s", x, at("R8", off))
	})
}

// addRows writes the kernel of rowsArgs. R8 and R9 address the next columns of dst and of the matrix. It takes three
// groups of 16 at a time while it can, so that no addition waits for the one before it.
func (t *target) addRows() {
	t.open("addRows", "addRows", key{})
	for _, f := range [][2]string{{"dst", "R8"}, {"matrix", "R9"}, {"n", "R10"}, {"row", "BX"}} {
		t.p("MOVQ rowsArgs_%s(DI), %s", f[0], f[1])
	}
	for _, groups := range []int{3, 1} {
		parts, weight, product := groups*64/t.width, t.v(6), t.v(7)
		t.label(fmt.Sprint("columns", groups))
		t.p("CMPQ R10, $%d", groups)
		t.p("JLT done%d", groups)
		t.p("MOVQ R9, AX")
		t.p("MOVQ rowsArgs_weights(DI), DX")
		t.p("MOVQ rowsArgs_rows(DI), CX")
		for i := range parts {
			t.p("VMOVUPS %d(R8), %s", i*t.width, t.v(i))
		}
		t.label(fmt.Sprint("row", groups))
		t.p("VBROADCASTSS (DX), %s", weight)
		for i := range parts {
			t.p("VMULPS %d(AX), %s, %s", i*t.width, weight, product)
			t.p("VADDPS %s, %s, %[1]s", t.v(i), product)
		}
		t.p("ADDQ BX, AX")
		t.p("ADDQ $4, DX")
		t.p("DECQ CX")
		t.p("JNZ row%d", groups)
		for i := range parts {
			t.p("VMOVUPS %s, %d(R8)", t.v(i), i*t.width)
		}
		t.p("ADDQ $%d, R8", 64*groups)
		t.p("ADDQ $%d, R9", 64*groups)
		t.p("SUBQ $%d, R10", groups)
		t.p("JMP columns%d", groups)
		t.label(fmt.Sprint("done", groups))
	}
	t.end()
}
