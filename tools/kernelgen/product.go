package main

import "fmt"

// product writes the lane product of tiles of o left and n right factors: for
// each pixel of the plane, o+n loads and o·n multiply-adds. A call computes several
// tiles, whose right factors stay in the first-level cache. Registers of half a pixel
// take both halves of a tile in turn. Those of a whole one do their multiply-adds fast
// enough to wait for left factors that are not fetched ahead.
func (t *target) product(o, n int) {
	t.open("product", fmt.Sprintf("product%dx%d", o, n), key{rows: o, cols: n})
	left := []string{"SI", "BX", "R14", "R15"}[:o]
	right := []string{"R8", "R9", "R10", "R11", "R12", "R13"}[:n]
	acc := func(i, j int) string { return t.v(i*n + j) }
	kept := func(i int) string { return t.v(o*n + i) } // the fewer factors
	passing := t.v(o*n + min(o, n))

	whole := t.width == 64
	aPix, bPix := "productArgs_aPix(DI)", "productArgs_bPix(DI)"
	if !whole {
		aPix, bPix = "R12", "R13" // which 4 right factors leave free
	}
	nextLeft := func() {
		t.p("ADDQ %s, AX", aPix)
		if whole {
			for _, r := range left {
				t.p("PREFETCHT0 (%s)(AX*1)", r)
			}
		}
	}

	t.label("tile")
	t.p("CMPQ productArgs_accumulate(DI), $0")
	t.p("JNE load")
	for i := range o * n {
		t.p("VXORPS %[1]s, %[1]s, %[1]s", t.v(i))
	}
	t.p("JMP started")
	t.label("load")
	t.eachResult(o, n, func(i, j int, address string) { t.p("VMOVUPS %s, %s", address, acc(i, j)) })
	t.label("started")

	for _, f := range []struct {
		name      string
		registers []string
	}{{"a", left}, {"b", right}} {
		t.lanes(f.name)
		t.p("MOVQ productArgs_%sOffset(DI), DX", f.name)
		t.addresses("AX", "DX", f.registers)
	}
	t.p("MOVQ productArgs_rows(DI), AX")
	t.p("MOVQ AX, productArgs_left(DI)")
	if !whole {
		t.p("MOVQ productArgs_aPix(DI), %s", aPix)
		t.p("MOVQ productArgs_bPix(DI), %s", bPix)
	}
	t.p("XORQ AX, AX")
	t.p("XORQ DX, DX")
	t.label("row")
	t.p("MOVQ productArgs_cols(DI), CX")
	t.label("col")
	if o <= n {
		for i, r := range left {
			t.p("VMOVUPS (%s)(AX*1), %s", r, kept(i))
		}
		nextLeft()
		for j, r := range right {
			if o == 1 {
				t.p("VFMADD231PS (%s)(DX*1), %s, %s", r, kept(0), acc(0, j))
				continue
			}
			t.p("VMOVUPS (%s)(DX*1), %s", r, passing)
			for i := range o {
				t.p("VFMADD231PS %s, %s, %s", kept(i), passing, acc(i, j))
			}
		}
	} else {
		for j, r := range right {
			t.p("VMOVUPS (%s)(DX*1), %s", r, kept(j))
		}
		for i, r := range left {
			t.p("VMOVUPS (%s)(AX*1), %s", r, passing)
			for j := range n {
				t.p("VFMADD231PS %s, %s, %s", kept(j), passing, acc(i, j))
			}
		}
		nextLeft()
	}
	if whole && n == t.productT { // the last factor is the one that no earlier tile has read
		t.p("PREFETCHT0 %d(%s)(DX*1)", fetchAhead, right[n-1])
	}
	t.p("ADDQ %s, DX", bPix)
	t.p("DECQ CX")
	t.p("JNZ col")
	t.p("ADDQ productArgs_aSkip(DI), AX")
	t.p("ADDQ productArgs_bSkip(DI), DX")
	t.p("DECQ productArgs_left(DI)")
	t.p("JNZ row")

	t.eachResult(o, n, func(i, j int, address string) { t.p("VMOVUPS %s, %s", acc(i, j), address) })
	if !whole {
		t.p("XORQ $%d, productArgs_half(DI)", t.width)
		t.p("JNZ tile")
	}
	t.p("ADDQ $%d, productArgs_aOffset(DI)", 4*o)
	t.p("ADDQ $%d, productArgs_dstO(DI)", 4*o)
	t.p("DECQ productArgs_tiles(DI)")
	t.p("JNZ tile")
	t.end()
}

// lanes loads the address of a buffer's lanes in turn into AX.
func (t *target) lanes(buffer string) {
	t.p("MOVQ productArgs_%s(DI), AX", buffer)
	if t.width < 64 {
		t.p("ADDQ productArgs_half(DI), AX")
	}
}

// eachResult visits the tile's elements of dst. It uses AX, CX, DX and the
// registers of the factors.
func (t *target) eachResult(o, n int, f func(i, j int, address string)) {
	t.lanes("dst")
	t.p("MOVQ productArgs_dstO(DI), CX")
	t.p("MOVQ productArgs_dstT(DI), DX")
	for j := range n {
		t.p("MOVLQSX %d(DX), R%d", 4*j, 8+j)
	}
	for i := range o {
		t.p("MOVLQSX %d(CX), SI", 4*i)
		t.p("LEAQ (AX)(SI*4), SI")
		for j := range n {
			f(i, j, fmt.Sprintf("(SI)(R%d*4)", 8+j))
		}
	}
}
