package main

import "fmt"

// pairTarget is a way to multiply pairs of bfloat16: by AVX512_BF16 and AMX, or by AVX2 with
// the bits of the first, half the lanes at a time.
type pairTarget struct {
	target
	emulated bool
	right    int // the most right factors of a tile
}

var pairTargets = []*pairTarget{
	{target: target{listing: listing{file: "bf16", suffix: "BF16"}, reg: "Z", width: 64, regs: 32}, right: 6},
	{target: target{listing: listing{file: "bf16emulated", suffix: "Emulated"}, reg: "Y", width: 32, regs: 16}, right: 3, emulated: true},
}

// emit writes every kernel of the target.
func (t *pairTarget) emit() {
	t.constants = map[string]uint32{}
	t.pair()
	for n := 1; n <= t.right; n++ {
		t.dots(true, n)
		t.dots(false, n)
	}
	if !t.emulated {
		t.tiles(2, 2)
		t.tiles(1, 4)
	}
}

// flushing writes a function in which subnormal numbers are zero, as the instructions have
// it whatever MXCSR says. The emulation restores MXCSR before any Go code can run on the
// thread: assembly is not preempted, and a signal's handler gets its own.
func (t *pairTarget) flushing(family, name string, k key, arguments string, body func()) {
	const flush = 0x1f80 | 1<<15 | 1<<6 // the default, flush to zero, denormals are zero
	t.open(family, name, k)
	if t.emulated {
		t.p("STMXCSR %s_mxcsr(DI)", arguments)
		t.p("LDMXCSR %s", t.bits("flush", flush))
	}
	body()
	if t.emulated {
		t.p("LDMXCSR %s_mxcsr(DI)", arguments)
	}
	t.end()
}

// pair writes the kernel that rounds two runs of vectors and makes one of pairs.
func (t *pairTarget) pair() {
	if !t.emulated {
		t.interleaving()
	}
	t.flushing("pair", "pair", key{}, "pairArgs", func() {
		t.p("MOVQ pairArgs_dst(DI), R8")
		t.p("MOVQ pairArgs_first(DI), R9")
		t.p("MOVQ pairArgs_second(DI), R10")
		t.p("MOVQ pairArgs_bytes(DI), CX")
		t.p("XORQ AX, AX")
		if !t.emulated {
			t.p("VMOVDQU64 interleaving<>(SB), Z2")
		}
		t.label("loop")
		t.p("VMOVUPS (R9)(AX*1), %s", t.v(0))
		t.p("VMOVUPS (R10)(AX*1), %s", t.v(1))
		if t.emulated {
			t.round("Y0")
			t.round("Y1")
			t.p("VPSRLD $16, Y1, Y1")
			t.p("VPBLENDW $0x55, Y1, Y0, Y0")
		} else {
			// VCVTNE2PS2BF16 rounds both at once, but could not be tested: Bochs 3.0 has it wrong.
			t.vcvtneps2bf16(0, 0)
			t.vcvtneps2bf16(1, 1)
			t.p("VPERMT2W Z1, Z2, Z0")
		}
		t.p("VMOVUPS %s, (R8)(AX*1)", t.v(0))
		t.p("ADDQ $%d, AX", t.width)
		t.p("CMPQ AX, CX")
		t.p("JLT loop")
	})
}

// interleaving writes the permutation that makes lane l of word l of two registers, the
// first one's above.
func (t *pairTarget) interleaving() {
	fmt.Fprintln(&t.body)
	for l := range 16 {
		fmt.Fprintf(&t.body, "DATA interleaving<>+%d(SB)/4, $0x%08x\n", 4*l, l<<16|(32+l))
	}
	fmt.Fprintln(&t.body, "GLOBL interleaving<>(SB), RODATA|NOPTR, $64")
}

// round leaves the nearest bfloat16 in the upper half of each lane of x.
func (t *pairTarget) round(x string) {
	t.p("VMULPS %s, %s, %[2]s", t.constant("one", 1), x) // flushes, and makes a NaN quiet
	t.p("VPSRLD $16, %s, Y2", x)
	t.p("VPAND %s, Y2, Y2", t.bits("odd", 1))
	t.p("VPADDD %s, Y2, Y2", t.bits("belowHalf", 0x7fff))
	t.p("VCMPPS $7, %s, %[1]s, Y3", x) // ordered: a NaN's carry would make it a number
	t.p("VPAND Y3, Y2, Y2")
	t.p("VPADDD Y2, %s, %[1]s", x)
}
