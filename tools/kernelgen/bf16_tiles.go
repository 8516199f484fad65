package main

import "fmt"

// tiles writes AMX's sums of o tiles of weights and n pixels at a time. A pixel's 16 lanes are
// the columns of a tile, so none meets another. Registers 0 to 3 hold sums, 4 and 5 weights,
// 6 and 7 pixels.
//
// Tiles belong to a thread, and Go moves goroutines between threads but never inside
// assembly: each call configures and releases them.
func (t *pairTarget) tiles(o, n int) {
	t.open("tiles", fmt.Sprintf("tiles%dx%d", o, n), key{rows: o, cols: n})
	pixels := []string{"R8", "R9", "R10", "R11"}[:n]
	const done, weightRow, pixelRow, sumRow = "R14", "SI", "BX", "R12"
	addresses := func(buffer, table string) {
		t.p("MOVQ tileArgs_%s(DI), AX", buffer)
		t.p("MOVQ tileArgs_%s(DI), CX", table)
		t.p("LEAQ (CX)(%s*4), CX", done)
		t.addresses("AX", "CX", pixels)
	}
	// eachSum visits the sums in a buffer, whose first are at the addresses.
	eachSum := func(buffer string, addresses []string, f func(tile int, address string)) {
		t.p("MOVQ tileArgs_%sRow(DI), %s", buffer, sumRow)
		for i := range o {
			for j, r := range addresses {
				if i > 0 {
					t.p("ADDQ tileArgs_%sTile(DI), %s", buffer, r)
				}
				f(i*n+j, r)
			}
		}
	}
	load := func(tile int, address string) { t.tileloadd(tile, address, sumRow) }

	t.p("LEAQ tileArgs_config(DI), AX")
	t.ldtilecfg()
	t.p("MOVQ tileArgs_aRow(DI), %s", weightRow)
	t.p("MOVQ tileArgs_bRow(DI), %s", pixelRow)
	t.p("XORQ %[1]s, %[1]s", done)

	t.label("pixels")
	t.p("CMPB tileArgs_accumulate(DI), $0")
	t.p("JNE load")
	for _, r := range pixels {
		t.p("MOVQ tileArgs_start(DI), %s", r)
	}
	eachSum("start", pixels, load)
	t.p("JMP started")
	t.label("load")
	addresses("dst", "rightDst")
	eachSum("dst", pixels, load)

	t.label("started")
	addresses("b", "right")
	t.p("XORQ CX, CX")
	t.label("terms")
	t.p("MOVQ tileArgs_terms(DI), DX")
	t.p("MOVLQSX term_left(DX)(CX*8), AX")
	t.p("MOVLQSX term_right(DX)(CX*8), DX")
	t.p("SHLQ $2, AX")
	t.p("ADDQ tileArgs_a(DI), AX")
	for j, r := range pixels {
		t.p("LEAQ (%s)(DX*4), R15", r)
		t.tileloadd(6+j%2, "R15", pixelRow)
		for i := range o {
			if j == 0 {
				if i > 0 {
					t.p("ADDQ tileArgs_aTile(DI), AX")
				}
				t.tileloadd(4+i, "AX", weightRow)
			}
			t.tdpbf16ps(i*n+j, 4+i, 6+j%2)
		}
	}
	t.p("ADDQ tileArgs_depth(DI), CX")
	t.p("CMPQ CX, tileArgs_allTerms(DI)")
	t.p("JLT terms")

	addresses("dst", "rightDst")
	eachSum("dst", pixels, func(tile int, address string) { t.tilestored(address, sumRow, tile) })
	t.p("ADDQ $%d, %s", n, done)
	t.p("CMPQ %s, tileArgs_rights(DI)", done)
	t.p("JLT pixels")
	t.tilerelease()
	t.end()
}
