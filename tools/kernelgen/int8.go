package main

import "fmt"

// The constants of kernel/int8.go. int8Head and int8Quad are in bytes.
const (
	int8Tokens, int8Rows = 3, 8
	int8Head, int8Quad   = 3 * 4 * int8Rows, 4 * int8Rows
	int8Norm             = 127
	squaresFloor         = 0x1p-100
	// byteRounder leaves an integer of int8's range, plus 128, in the low byte, and zeros in the next two.
	byteRounder = 1<<23 + 128
	// weightsAhead is how many bytes before their use weights are prefetched.
	weightsAhead = 2048
)

// int8s writes the kernels of kernel.Int8Dense.
func (t *target) int8s() {
	for tokens := 1; tokens <= int8Tokens; tokens++ {
		t.int8Product("int8Pairs", tokens)
		if t == avx512 {
			t.int8Product("int8Dots", tokens)
		}
	}
	t.toInt8()
}

// int8Product is kernel.int8ProductPortable. The family int8Pairs adds the halves of a chain in int16, where
// the offset of the inputs wraps around and cancels; int8Dots takes VNNI. R8, R9, R10 and R11 address a tile's
// weights, results, addends and biases, and AX and DX a run's weights and inputs.
func (t *target) int8Product(family string, tokens int) {
	t.open(family, fmt.Sprintf("%s%d", family, tokens), key{rows: int8Rows, cols: tokens})
	for _, f := range [][2]string{{"w", "R8"}, {"y", "R9"}, {"addend", "R10"}, {"bias", "R11"}, {"tiles", "R12"}, {"fetch", "R13"}, {"xToken", "BX"}, {"yToken", "SI"}} {
		t.p("MOVQ int8Args_%s(DI), %s", f[0], f[1])
	}
	at := func(base, stride string, token, off int) string {
		if token == 0 {
			return fmt.Sprintf("%d(%s)", off, base)
		}
		return fmt.Sprintf("%d(%s)(%s*%d)", off, base, stride, token)
	}
	results := func(f func(row, token, off int)) {
		for row := range int8Rows {
			for token := range tokens {
				for part := 0; part < 64; part += t.width {
					f(row, token, 64*row+part)
				}
			}
		}
	}
	start := func(add bool) {
		results(func(row, token, off int) {
			if token == 0 && off%64 == 0 {
				t.p("VBROADCASTSS %d(R11), %s", 4*row, t.v(0))
			}
			sum := t.v(0)
			if add {
				sum = t.v(1)
				t.p("VADDPS %s, %s, %s", at("R10", "SI", token, off), t.v(0), sum)
			}
			t.p("VMOVUPS %s, %s", sum, at("R9", "SI", token, off))
			if off%64 == 0 { // the next tile's
				t.p("PREFETCHT0 %s", at("R9", "SI", token, off+64*int8Rows))
				if add {
					t.p("PREFETCHT0 %s", at("R10", "SI", token, off+64*int8Rows))
				}
			}
		})
	}
	t.label("tile")
	t.p("TESTQ R10, R10")
	t.p("JZ biased")
	start(true)
	t.p("ADDQ $%d, R10", 64*int8Rows)
	t.p("JMP begun")
	t.label("biased")
	start(false)
	t.label("begun")

	// A block is the rows, and the registers of inputs, whose sums the registers hold.
	type column struct{ token, off int }
	block := func(name string, firstRow, rows int, columns []column, leads bool) {
		n := len(columns)
		acc := func(i, j int) string { return t.v(i*n + j) }
		input := func(j int) string { return t.v(rows*n + j) }
		weight := func(i int) string { return input(n + i%2) }
		product := func(j int) string { return input(n + 2 + j) }
		t.p("MOVQ R8, AX")
		t.p("MOVQ int8Args_x(DI), DX")
		t.p("MOVQ int8Args_chains(DI), R14")
		t.label("chain" + name)
		for i := range rows {
			for j := range n {
				t.p("VPBROADCASTD %d(AX), %s", map[string]int{"int8Dots": int8Quad}[family]+4*(firstRow+i), acc(i, j))
			}
		}
		t.p("MOVQ AX, R15")
		t.p("ADDQ $%d, AX", int8Head)
		t.p("MOVQ int8Args_runs(DI), CX")
		t.label("run" + name)
		for quad := range 4 {
			for j, c := range columns {
				t.p("VMOVDQU%s %s, %s", map[*target]string{avx512: "32"}[t], at("DX", "BX", c.token, 64*quad+c.off), input(j))
			}
			if leads && quad%2 == 0 {
				t.p("PREFETCHT0 %d(AX)", weightsAhead+int8Quad*quad)
			}
			for i := range rows {
				t.p("VPBROADCASTD %d(AX), %s", int8Quad*quad+4*(firstRow+i), weight(i))
				for j := range n {
					if family == "int8Dots" {
						t.p("VPDPBUSD %s, %s, %s", weight(i), input(j), acc(i, j))
					} else {
						t.p("VPMADDUBSW %s, %s, %s", weight(i), input(j), product(j))
					}
				}
				// If products and sums alternate, Zen 3 gives more of the sums to the pipes that multiply.
				for j := 0; j < n && family == "int8Pairs"; j++ {
					t.p("VPADDW %s, %[2]s, %[2]s", product(j), acc(i, j))
				}
			}
		}
		if leads {
			t.p("PREFETCHT1 (R13)")
			t.p("ADDQ int8Args_fetchStep(DI), R13")
		}
		t.p("ADDQ $%d, AX", 4*int8Quad)
		t.p("ADDQ $256, DX")
		t.p("DECQ CX")
		t.p("JNZ run" + name)
		if leads { // as far as the next head puts the weights off
			t.p("PREFETCHT0 %d(AX)", weightsAhead)
			t.p("PREFETCHT0 %d(AX)", weightsAhead+64)
		}
		for j, c := range columns {
			t.p("VMOVUPS %s, %s", at("DX", "BX", c.token, c.off), input(j))
		}
		if family == "int8Pairs" {
			t.p("VMOVUPS %s, %s", t.bits("pairOfOnes", 0x10001), product(0))
		}
		for i := range rows {
			t.p("VBROADCASTSS %d(R15), %s", 2*int8Quad+4*(firstRow+i), weight(i))
			for j, c := range columns {
				y := at("R9", "SI", c.token, 64*(firstRow+i)+c.off)
				if family == "int8Pairs" {
					t.p("VPMADDWD %s, %[2]s, %[2]s", product(0), acc(i, j))
				}
				t.p("VCVTDQ2PS %[1]s, %[1]s", acc(i, j))
				t.p("VMULPS %s, %[2]s, %[2]s", weight(i), acc(i, j))
				t.p("VFMADD213PS %s, %s, %s", y, input(j), acc(i, j))
				t.p("VMOVUPS %s, %s", acc(i, j), y)
			}
		}
		t.p("ADDQ $64, DX")
		t.p("DECQ R14")
		t.p("JNZ chain" + name)
	}
	if t == avx512 {
		block("", 0, int8Rows, []column{{0, 0}, {1, 0}, {2, 0}}[:tokens], true)
	}
	for i := 0; i < 2*tokens && t == avx2; i++ {
		block(fmt.Sprint(i), i%2*int8Rows/2, int8Rows/2, []column{{i / 2, 0}, {i / 2, 32}}, i == 0)
	}
	t.p("MOVQ AX, R8")
	t.p("ADDQ $%d, R9", 64*int8Rows)
	t.p("ADDQ $%d, R11", 4*int8Rows)
	t.p("DECQ R12")
	t.p("JNZ tile")
	t.end()
}

// toInt8 is kernel.toInt8Portable. R8, R9 and R10 address a chain's inputs, gains and results.
func (t *target) toInt8() {
	t.open("toInt8", "toInt8", key{})
	for _, f := range [][2]string{{"x", "R8"}, {"gains", "R9"}, {"dst", "R10"}, {"chains", "R11"}} {
		t.p("MOVQ toInt8Args_%s(DI), %s", f[0], f[1])
	}
	sum, x := t.v, func(i int) string { return t.v(4 + i) }
	scale, rounder, norm := t.v(8), t.v(9), t.v(10)
	t.p("VMOVUPS %s, %s", t.unnamed(byteRounder), rounder)
	t.p("VMOVUPS %s, %s", t.unnamed(int8Norm), norm)
	t.label("chain")
	for part := 0; part < 64; part += t.width {
		quads := func(name string, body func()) {
			t.p("MOVQ R8, AX")
			t.p("MOVQ R9, BX")
			t.p("MOVQ toInt8Args_quads(DI), CX")
			t.label(fmt.Sprint(name, part))
			for i := range 4 {
				t.p("VBROADCASTSS %d(BX), %s", 4*i, x(i))
				t.p("VMULPS %d(AX), %[2]s, %[2]s", 64*i+part, x(i))
			}
			body()
			t.p("ADDQ $256, AX")
			t.p("ADDQ $16, BX")
			t.p("DECQ CX")
			t.p("JNZ %s%d", name, part)
		}
		for i := range 4 {
			t.p("VMOVUPS %s, %s", t.unnamed(squaresFloor), sum(i))
		}
		quads("norm", func() {
			for i := range 4 {
				t.p("VFMADD231PS %[1]s, %[1]s, %s", x(i), sum(i))
			}
		})
		t.p("VADDPS %s, %[2]s, %[2]s", sum(1), sum(0))
		t.p("VADDPS %s, %[2]s, %[2]s", sum(3), sum(2))
		t.p("VADDPS %s, %s, %s", sum(2), sum(0), sum(1))
		t.p("VMAXPS %s, %[2]s, %[2]s", sum(2), sum(0))
		t.p("VSQRTPS %[1]s, %[1]s", sum(0))
		t.p("VXORPS %[1]s, %[1]s, %[1]s", sum(2))
		t.p("VFMADD231PS %s, %s, %s", sum(2), sum(1), sum(0))
		t.p("VDIVPS %s, %s, %s", sum(0), norm, scale)
		t.p("VDIVPS %s, %[2]s, %[2]s", norm, sum(0))
		t.p("MOVQ R10, DX")
		quads("round", func() {
			for i := range 4 {
				t.p("VFMADD213PS %s, %s, %s", rounder, scale, x(i))
			}
			t.p("VXORPS %s, %[2]s, %[2]s", t.unnamed(1<<23), x(0))
			for i := 1; i < 4; i++ {
				t.p("VPSLLD $%d, %[2]s, %[2]s", 8*i, x(i))
				t.p("VORPS %s, %[2]s, %[2]s", x(i), x(0))
			}
			t.p("VMOVUPS %s, %d(DX)", x(0), part)
			t.p("ADDQ $64, DX")
		})
		t.p("VMOVUPS %s, %d(DX)", sum(0), part)
	}
	t.p("MOVQ AX, R8")
	t.p("MOVQ BX, R9")
	t.p("LEAQ 64(DX), R10")
	t.p("DECQ R11")
	t.p("JNZ chain")
	t.end()
}
