package main

import "fmt"

// int16s writes the kernels of a quantized kernel.TiledConv and kernel.Linear.
func (t *target) int16s() {
	for rows := 1; rows <= 6; rows++ {
		for groups := 1; groups <= t.width/32; groups++ {
			t.summedProduct("int16Product", rows, groups)
		}
	}
	t.denseTiles("int16Product")
	t.denseTiles("int16Added")
	t.toInt16()
}

// multiplyPairs adds the products of two registers' pairs of int16 to acc.
func (t *target) multiplyPairs(family, a, b, acc, free string) {
	if t == avx512 && family == "int16Product" {
		t.p("VPDPWSSD %s, %s, %s", a, b, acc)
		return
	}
	t.p("VPMADDWD %s, %s, %s", a, b, free)
	t.p("VPADDD %s, %[2]s, %[2]s", free, acc)
}

// toInt16 is kernel.toInt16Portable, for the lanes of one register after another.
func (t *target) toInt16() {
	t.open("toInt16", "toInt16", key{})
	scale, step, rounder := t.v(4), t.v(5), t.v(6)
	t.p("VBROADCASTSS toInt16Args_rounder(DI), %s", rounder)
	for part := 0; part < 64; part += t.width {
		loop := func(name string, body func()) {
			label := fmt.Sprint(name, part)
			t.p("MOVQ toInt16Args_x(DI), AX")
			t.p("MOVQ toInt16Args_channels(DI), CX")
			t.p("MOVQ AX, DX")
			t.label(label)
			body()
			t.p("ADDQ $256, AX")
			t.p("SUBQ $4, CX")
			t.p("JNZ %s", label)
		}
		channel := func(i int) string { return fmt.Sprintf("%d(AX)", part+64*i) }
		for i := range 4 {
			t.p("VBROADCASTSS toInt16Args_floor(DI), %s", t.v(i))
		}
		loop("norm", func() {
			for i := range 4 {
				t.p("VMOVUPS %s, %s", channel(i), scale)
				t.p("VFMADD231PS %[1]s, %[1]s, %s", scale, t.v(i))
			}
		})
		for _, sum := range [][2]int{{1, 0}, {3, 2}, {2, 0}} {
			t.p("VADDPS %s, %[2]s, %[2]s", t.v(sum[0]), t.v(sum[1]))
		}
		t.p("VSQRTPS %[1]s, %[1]s", t.v(0))
		t.p("VBROADCASTSS toInt16Args_norm(DI), %s", t.v(1))
		t.p("VDIVPS %s, %s, %s", t.v(0), t.v(1), scale)
		t.p("VDIVPS %s, %s, %s", t.v(1), t.v(0), step)
		loop("round", func() {
			for i := range 4 {
				t.p("VMOVUPS %s, %s", channel(i), t.v(i))
				t.p("VFMADD213PS %s, %s, %s", rounder, scale, t.v(i))
			}
			for i := range 2 {
				low, high := t.v(2*i), t.v(2*i+1)
				t.p("VPSLLD $16, %[1]s, %[1]s", high)
				if t == avx512 {
					t.p("VPTERNLOGD $0xf8, %s, %s, %s", t.bits("lowHalf", 0xffff), low, high) // high | low & lowHalf
				} else {
					t.p("VPBLENDW $0x55, %s, %[2]s, %[2]s", low, high)
				}
				t.p("VMOVUPS %s, %d(DX)", high, part+64*i)
			}
			t.p("ADDQ $128, DX")
		})
		t.p("VMOVUPS %s, %d(DX)", step, part)
	}
	t.end()
}
