package main

import "fmt"

// dots writes the sums of tiles of 4 left and n right factors, which stay in registers. A
// left factor is a weight for all lanes, or a vector.
func (t *pairTarget) dots(weights bool, n int) {
	family, load := "laneDots", "VMOVUPS"
	if weights {
		family, load = "weightDots", "VBROADCASTSS"
	}
	left := []string{"SI", "BX", "R14", "R15"}
	right := []string{"R8", "R9", "R10", "R11", "R12", "R13"}[:n]
	o := len(left)
	sum := func(i, j int) int { return i*n + j }
	kept := func(j int) int { return o*n + j }
	passing := o*n + n

	// multiply adds one term; take leaves of a register's pairs what is multiplied.
	multiply := func(take func(register int), add func(sum, a, b int)) {
		for j, r := range right {
			t.p("VMOVUPS (%s)(DX*4), %s", r, t.v(kept(j)))
			take(kept(j))
		}
		for i, r := range left {
			t.p("%s (%s)(AX*4), %s", load, r, t.v(passing))
			take(passing)
			for j := range n {
				add(sum(i, j), passing, kept(j))
			}
		}
	}
	fused := func(sum, a, b int) { t.p("VFMADD231PS %s, %s, %s", t.v(b), t.v(a), t.v(sum)) }

	t.flushing(family, fmt.Sprintf("%s%dx%d", family, o, n), key{rows: o, cols: n}, "dotArgs", func() {
		t.p("MOVQ $0, dotArgs_done(DI)")
		t.p("MOVQ dotArgs_terms(DI), AX")
		t.p("MOVQ dotArgs_depth(DI), CX")
		t.p("LEAQ (AX)(CX*8), AX")
		t.p("MOVQ AX, dotArgs_end(DI)")

		t.label("tile")
		t.p("CMPB dotArgs_accumulate(DI), $0")
		t.p("JNE load")
		if weights {
			t.p("IMUL3Q $64, dotArgs_done(DI), AX")
			t.p("ADDQ dotArgs_start(DI), AX")
		}
		for i := range o * n {
			if weights {
				t.p("VMOVUPS %d(AX), %s", 64*(i/n), t.v(i))
			} else {
				t.p("VXORPS %[1]s, %[1]s, %[1]s", t.v(i))
			}
		}
		t.p("JMP started")
		t.label("load")
		t.eachSum(o, right, func(i, j int, address string) { t.p("VMOVUPS %s, %s", address, t.v(sum(i, j))) })

		t.label("started")
		t.leftTable("left")
		t.p("MOVQ dotArgs_a(DI), AX")
		t.addresses("AX", "CX", left)
		t.p("MOVQ dotArgs_b(DI), AX")
		t.p("MOVQ dotArgs_right(DI), CX")
		t.addresses("AX", "CX", right)
		t.p("MOVQ dotArgs_terms(DI), CX")

		t.label("term")
		t.p("MOVLQSX term_left(CX), AX")
		t.p("MOVLQSX term_right(CX), DX")
		t.p("ADDQ $term__size, CX")
		if t.emulated {
			multiply(func(r int) { t.p("VPAND %s, %s, %[2]s", t.bits("upper", 0xffff0000), t.v(r)) }, fused)
			multiply(func(r int) { t.p("VPSLLD $16, %s, %[1]s", t.v(r)) }, fused)
		} else {
			multiply(func(int) {}, t.vdpbf16ps)
		}
		if !weights && !t.emulated { // as the products of float32 on AVX-512 need it
			t.p("MOVLQSX term_left(CX), AX")
			for _, r := range left {
				t.p("PREFETCHT0 (%s)(AX*4)", r)
			}
		}
		t.p("CMPQ CX, dotArgs_end(DI)")
		t.p("JNE term")

		t.eachSum(o, right, func(i, j int, address string) { t.p("VMOVUPS %s, %s", t.v(sum(i, j)), address) })
		t.p("MOVQ dotArgs_done(DI), AX")
		t.p("ADDQ $%d, AX", o)
		t.p("MOVQ AX, dotArgs_done(DI)")
		t.p("CMPQ AX, dotArgs_lefts(DI)")
		t.p("JLT tile")
	})
}

// leftTable leaves in CX the address of the tile's entries in a table of left factors.
func (t *pairTarget) leftTable(name string) {
	t.p("MOVQ dotArgs_%s(DI), CX", name)
	t.p("MOVQ dotArgs_done(DI), AX")
	t.p("LEAQ (CX)(AX*4), CX")
}

// eachSum visits the tile's elements of dst. It uses AX, CX and the registers of the right
// factors.
func (t *pairTarget) eachSum(o int, right []string, f func(i, j int, address string)) {
	t.p("MOVQ dotArgs_dst(DI), AX")
	t.p("MOVQ dotArgs_rightDst(DI), CX")
	t.addresses("AX", "CX", right)
	t.leftTable("leftDst")
	for i := range o {
		t.p("MOVLQSX %d(CX), AX", 4*i)
		for j, r := range right {
			f(i, j, fmt.Sprintf("(%s)(AX*4)", r))
		}
	}
}
