package main

import (
	"fmt"
	"strings"
)

// summed writes the kernels of kernel.SummedGradient.
func (t *target) summed() {
	for rows := 1; rows <= 6; rows++ {
		for groups := 1; groups <= t.width/32; groups++ {
			t.summedProduct("summed", rows, groups)
		}
	}
	t.denseTiles("summed")
	if t == avx2 {
		for rows := 4; rows <= 6; rows++ {
			t.summedProduct("summedPanel", rows, 1)
		}
		t.transpose()
	}
}

// denseTiles emits the tiles of kernel.Linear.
func (t *target) denseTiles(family string) {
	for groups := 1; groups <= 3 && t == avx512; groups++ {
		t.summedProduct(family, 8, groups)
	}
}

// summedProduct writes tiles of rows by groups of 16 output channels. Each lane of a run
// loads two registers of the gradient, or one, and multiplies them by an input of each row.
// R8 addresses a tile's inputs and R9 its results, AX and DX a run's inputs and gradients.
// In the families int16Product and int16Added, both factors are pairs, and end with their step
// sizes. The latter does without VNNI. The family summedPanel takes adjacent lanes of the gradient and
// jumps over needless prefetches, which leaves more of a core to the thread that shares it.
func (t *target) summedProduct(family string, rows, groups int) {
	quantized, panel := strings.HasPrefix(family, "int16"), family == "summedPanel"
	t.open(family, fmt.Sprintf("%s%dx%d", family, rows, groups), key{rows: rows, cols: groups})
	n := groups * 64 / t.width // registers of a row
	acc := func(i, j int) string { return t.v(i*n + j) }
	gradient := func(j int) string { return t.v(rows*n + j) }
	// part is where register j lies beside the first, if groups are a register's bytes apart.
	part := func(j, off int, base, step string) string {
		if t.width < 64 || j == 0 {
			return fmt.Sprintf("%d(%s)", off+j*t.width, base)
		}
		return fmt.Sprintf("%d(%s)(%s*%d)", off, base, step, j)
	}
	// Tiles of 8 rows lack a register: R11 is seven rows of inputs until the results are stored.
	place := func(base string, row int) string {
		if row < 6 {
			return place(base, row)
		}
		return fmt.Sprintf("(%s)(%s)", base, []string{"SI*2", "R11*1"}[row-6])
	}
	for _, f := range []struct{ field, register string }{
		{"x", "R8"}, {"dst", "R9"}, {"xRow", "BX"}, {"dyGroup", "R10"}, {"dstGroup", "R11"}, {"tiles", "R12"},
	} {
		t.p("MOVQ summedArgs_%s(DI), %s", f.field, f.register)
	}
	t.positionSteps()

	// R13 addresses the next lines to prefetch or, once there are none, the arguments, which are cached.
	park := func() {
		t.p("DECQ summedArgs_fetches(DI)")
		t.p("CMOVQLT DI, R13")
	}
	advance := func() {
		t.p("ADDQ summedArgs_fetchStep(DI), R13")
		park()
	}
	// fetch prefetches a run's lines at once, if any are left.
	fetch := func(label string) {
		t.p("DECQ summedArgs_fetches(DI)")
		t.p("JLT %s", label)
		for i := range 8 {
			t.p("PREFETCHT2 %d(R13)", 64*i)
		}
		t.p("ADDQ summedArgs_fetchStep(DI), R13")
		t.label(label)
	}
	t.p("MOVQ summedArgs_fetch(DI), R13")
	if !panel {
		park()
	}

	t.label("tile")
	t.p("MOVQ R9, AX")
	for range rows {
		t.p("PREFETCHT0 (AX)")
		for j := 1; j < n && rows > 6; j++ {
			t.p("PREFETCHT0 %s", part(j, 0, "AX", "R11"))
		}
		t.p("ADDQ summedArgs_dstRow(DI), AX")
	}
	if rows > 6 {
		t.p("LEAQ (BX)(SI*2), R11")
	}
	for i := range rows * n {
		t.p("VXORPS %[1]s, %[1]s, %[1]s", t.v(i))
	}
	t.p("MOVQ R8, AX")
	t.p("IMUL3Q $%d, BX, R15", rows)
	t.p("ADDQ R15, R8")
	t.p("MOVQ R8, R15")
	t.p("MOVQ summedArgs_dy(DI), DX")
	t.p("MOVQ summedArgs_runs(DI), CX")
	adjacent := 0 // bytes between lanes, unless DX advances with each
	if panel {
		adjacent = 64
	}
	product := func(lane int) {
		for j := range n {
			t.p("VMOVUPS %s, %s", part(j, lane*adjacent, "DX", "R10"), gradient(j))
		}
		if !panel {
			t.p("ADDQ summedArgs_dyLane(DI), DX")
		}
		for i := range rows {
			x := gradient(n + i%2)
			t.p("VBROADCASTSS %d%s, %s", 4*lane, place("AX", i), x)
			for j := range n {
				if quantized {
					t.multiplyPairs(family, gradient(j), x, acc(i, j), gradient(n+1-i%2))
				} else {
					t.p("VFMADD231PS %s, %s, %s", gradient(j), x, acc(i, j))
				}
			}
		}
	}
	t.p("TESTQ CX, CX")
	t.p("JZ tail")
	t.label("run")
	if panel {
		fetch("runFetched")
	}
	for lane := range 16 {
		if lane%2 == 0 && lane/2 < rows { // the next tile's inputs
			t.p("PREFETCHT0 %s", place("R15", lane/2))
		}
		if lane%2 == 1 && !panel {
			t.p("PREFETCHT2 %d(R13)", 64*(lane/2))
		}
		product(lane)
	}
	if panel {
		t.p("ADDQ $%d, DX", 16*adjacent)
	} else {
		advance()
	}
	t.p("ADDQ summedArgs_xRun(DI), AX")
	t.p("ADDQ summedArgs_xRun(DI), R15")
	t.p("DECQ CX")
	t.p("JNZ run")
	t.label("tail")
	t.p("ADDQ summedArgs_tail(DI), CX")
	t.p("JZ summed")
	if panel {
		fetch("tailFetched")
	} else {
		for i := range 8 {
			t.p("PREFETCHT2 %d(R13)", 64*i)
		}
		advance()
	}
	t.label("lane")
	product(0)
	if panel {
		t.p("ADDQ $%d, DX", adjacent)
	}
	t.p("ADDQ $4, AX")
	t.p("DECQ CX")
	t.p("JNZ lane")

	t.label("summed")
	if quantized {
		for i := range rows {
			t.p("VBROADCASTSS %s, %s", place("AX", i), gradient(0))
			for j := range n {
				t.p("VCVTDQ2PS %[1]s, %[1]s", acc(i, j))
				t.p("VMULPS %s, %[2]s, %[2]s", gradient(0), acc(i, j))
				t.p("VMULPS %s, %[2]s, %[2]s", part(j, 0, "DX", "R10"), acc(i, j))
			}
		}
	}
	if rows > 6 {
		t.p("MOVQ summedArgs_dstGroup(DI), R11")
	}
	t.p("CMPB summedArgs_accumulate(DI), $0")
	t.p("JEQ store")
	t.p("MOVQ R9, AX")
	for i := range rows {
		for j := range n {
			t.p("VADDPS %s, %[2]s, %[2]s", part(j, 0, "AX", "R11"), acc(i, j))
		}
		t.p("ADDQ summedArgs_dstRow(DI), AX")
	}
	t.label("store")
	for i := range rows {
		for j := range n {
			t.p("VMOVUPS %s, %s", acc(i, j), part(j, 0, "R9", "R11"))
		}
		t.p("ADDQ summedArgs_dstRow(DI), R9")
	}
	t.p("DECQ R12")
	t.p("JNZ tile")
	t.end()
}

// transpose takes 8 rows by 4 columns at a time: a register holds those of row i beside
// those of row i+4, and each half is transposed. R8 to R11 address the rows 0, 4, 8 and 12 of
// src, R12 and R13 one and three rows of dst.
func (t *target) transpose() {
	t.open("transpose", "transpose", key{})
	for _, f := range []struct{ field, register string }{{"src", "R8"}, {"srcRow", "BX"}, {"dst", "DX"}, {"dstRow", "R12"}, {"n", "CX"}} {
		t.p("MOVQ transposeArgs_%s(DI), %s", f.field, f.register)
	}
	t.p("LEAQ (BX)(BX*2), SI")
	t.p("LEAQ (R12)(R12*2), R13")
	t.label("square")
	for i := 8; i < 11; i++ {
		t.p("LEAQ (R%d)(BX*4), R%d", i, i+1)
	}
	t.p("MOVQ DX, AX")
	for column := range 4 {
		for half := range 2 {
			for i := range 4 {
				t.p("VMOVUPS %d%s, X%d", 16*column, place(fmt.Sprintf("R%d", 8+2*half), i), i)
				t.p("VINSERTF128 $1, %d%s, Y%[3]d, Y%[3]d", 16*column, place(fmt.Sprintf("R%d", 9+2*half), i), i)
			}
			t.p("VUNPCKLPS Y1, Y0, Y4")
			t.p("VUNPCKHPS Y1, Y0, Y5")
			t.p("VUNPCKLPS Y3, Y2, Y6")
			t.p("VUNPCKHPS Y3, Y2, Y7")
			for j, row := range []string{"", "(R12*1)", "(R12*2)", "(R13*1)"} {
				t.p("VSHUFPS $%#x, Y%d, Y%d, Y%d", []int{0x44, 0xee}[j%2], 6+j/2, 4+j/2, j)
				t.p("VMOVUPS Y%d, %d(AX)%s", j, 32*half, row)
			}
		}
		t.p("LEAQ (AX)(R12*4), AX")
	}
	t.p("ADDQ transposeArgs_srcStep(DI), R8")
	t.p("ADDQ transposeArgs_dstStep(DI), DX")
	t.p("DECQ CX")
	t.p("JNZ square")
	t.end()
}
