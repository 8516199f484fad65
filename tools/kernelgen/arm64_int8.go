package main

import "fmt"

// int8s writes the kernels of kernel.Int8Dense.
func (t *arm64) int8s() {
	for tokens := 1; tokens <= int8Tokens; tokens++ {
		t.int8Product("int8Dots", tokens)
		t.int8Product("int8Pairs", tokens)
	}
	t.toInt8()
}

// sdotByElement adds to each word of d the dot product of its bytes in n and those of one word of m.
const sdotByElement = 0x4f80e000

// int8Product is kernel.int8ProductPortable, for four rows of one token at a time. The family int8Dots takes
// SDOT, and int8Pairs widens pairs of products. R1 to R4 address a tile's weights, results, addends and
// biases, R10 and R11 a token's results and inputs, and R12 and R13 the next weights and inputs.
func (t *arm64) int8Product(family string, tokens int) {
	t.open(family, fmt.Sprintf("%s%d", family, tokens), key{rows: int8Rows, cols: tokens})
	for i, f := range []string{"w", "y", "addend", "bias", "tiles", "xToken", "yToken"} {
		t.field("int8Args", f, fmt.Sprint("R", 1+i))
	}
	g := &group{arm64: t, size: 4}
	sums := []vec{g.wide(), g.wide(), g.wide(), g.wide()}
	x, a, b := g.wide(), g.wide(), g.wide()
	weights, one := vec{g.take(1), 0}, vec{g.take(1), 0}
	spread := func(element int) { t.p("VDUP V%d.S[%d], V%d.S4", weights.first, element, one.first) }

	t.label("tile")
	t.p("MOVD R2, R10")
	t.field("int8Args", "x", "R11")
	t.p("MOVD $%d, R16", tokens)
	t.label("token")
	for first := 0; first < int8Rows; first += len(sums) {
		label := func(name string) string { return fmt.Sprint(name, first) }
		t.load("R4", 4*first, weights.first)
		for i, sum := range sums {
			spread(i)
			g.do("mov", sum, one)
		}
		t.p("CBZ R3, %s", label("begun"))
		t.p("SUB R2, R10, R12")
		t.p("ADD R3, R12")
		for i, sum := range sums {
			g.get("R12", 64*(first+i), a)
			g.do("fadd", sum, sum, a)
		}
		t.label(label("begun"))
		for i, sum := range sums {
			g.put(sum, "R10", 64*(first+i))
		}
		t.p("MOVD R1, R12")
		t.p("MOVD R11, R13")
		t.field("int8Args", "chains", "R14")
		t.label(label("chain"))
		for _, sum := range sums {
			g.clear(sum)
		}
		t.p("MOVD R12, R17")
		t.p("ADD $%d, R12", int8Head)
		t.field("int8Args", "runs", "R15")
		t.label(label("run"))
		for quad := range 4 {
			g.get("R13", 64*quad, x)
			t.load("R12", int8Quad*quad+4*first, weights.first)
			for i, sum := range sums {
				if family == "int8Dots" {
					for q := range g.size {
						t.word(encodeElement(sdotByElement, sum.first+q, x.first+q, weights.first, i),
							fmt.Sprintf("sdot v%d.4s, v%d.16b, v%d.4b[%d]", sum.first+q, x.first+q, weights.first, i))
					}
					continue
				}
				spread(i)
				g.do("smullB", a, x, one)
				g.do("smull2B", b, x, one)
				g.do("addpH", a, a, b)
				g.do("sadalpH", sum, a)
			}
		}
		t.p("ADD $%d, R12", 4*int8Quad)
		t.p("ADD $256, R13")
		t.next("R15", label("run"))
		g.get("R13", 0, x)
		t.load("R17", 2*int8Quad+4*first, weights.first)
		for i, sum := range sums {
			spread(i)
			g.get("R10", 64*(first+i), a)
			g.do("scvtf", sum, sum)
			g.do("fmul", sum, sum, one)
			g.do("fmla", a, sum, x)
			g.put(a, "R10", 64*(first+i))
		}
		t.p("ADD $64, R13")
		t.next("R14", label("chain"))
	}
	t.p("ADD R7, R10")
	t.p("ADD R6, R11")
	t.next("R16", "token")
	t.p("MOVD R12, R1")
	t.p("ADD $%d, R2", 64*int8Rows)
	t.p("CBZ R3, added")
	t.p("ADD $%d, R3", 64*int8Rows)
	t.label("added")
	t.p("ADD $%d, R4", 4*int8Rows)
	t.next("R5", "tile")
	t.end()
}

// toInt8 is kernel.toInt8Portable. R1, R2 and R3 address a chain's inputs, gains and results.
func (t *arm64) toInt8() {
	t.open("toInt8", "toInt8", key{})
	for i, f := range []string{"x", "gains", "dst", "chains"} {
		t.field("toInt8Args", f, fmt.Sprint("R", 1+i))
	}
	g := &group{arm64: t, size: 4}
	sums, x := []vec{g.wide(), g.wide(), g.wide(), g.wide()}, g.wide()
	gain, floor, norm, zero, rounder := vec{g.take(1), 0}, g.fixed(squaresFloor), g.fixed(int8Norm), g.fixed(0), g.fixed(3<<22)
	quads := func(label string, one func(i int), finish func()) {
		t.p("MOVD R1, R5")
		t.p("MOVD R2, R6")
		t.field("toInt8Args", "quads", "R7")
		t.label(label)
		for i := range 4 {
			g.get("R5", 64*i, x)
			t.p("VLD1R.P 4(R6), [V%d.S4]", gain.first)
			g.do("fmul", x, x, gain)
			one(i)
		}
		finish()
		t.p("ADD $256, R5")
		t.next("R7", label)
	}
	t.label("chain")
	for _, sum := range sums {
		g.do("mov", sum, floor)
	}
	quads("norm", func(i int) { g.do("fmla", sums[i], x, x) }, func() {})
	step, scale, word, rounded := sums[0], sums[1], sums[2], sums[3]
	g.do("fadd", sums[0], sums[0], sums[1])
	g.do("fadd", sums[2], sums[2], sums[3])
	g.do("fadd", x, sums[0], sums[2])
	g.do("fmax", step, sums[0], sums[2])
	g.do("fsqrt", step, step)
	g.do("fmla", step, x, zero)
	g.do("fdiv", scale, norm, step)
	g.do("fdiv", step, step, norm)
	quads("round", func(i int) {
		to := rounded
		if i == 0 {
			to = word
		}
		g.do("mov", to, rounder)
		g.do("fmla", to, x, scale)
		for q := 0; q < g.size && i > 0; q++ {
			t.p("VSLI $%d, V%d.S4, V%d.S4", 8*i, rounded.first+q, word.first+q)
		}
	}, func() {
		g.put(word, "R3", 0)
		t.p("ADD $64, R3")
	})
	g.put(step, "R3", 0)
	t.p("ADD $64, R3")
	t.p("MOVD R5, R1")
	t.p("MOVD R6, R2")
	t.next("R4", "chain")
	t.end()
}
