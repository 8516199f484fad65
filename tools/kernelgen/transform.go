package main

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel/toomcook"
)

// transform writes a kernel of transformArgs. It walks tiles, and takes each through two passes:
// one between the rows of the plane and those of half, one between the columns of half and those
// of the positions. R8, R9 and R10 address a tile's plane, positions and addend. Within a pass,
// DX walks half, AX the other side and R13 the addend.
func (t *target) transform(k tileKernel) {
	t.open("transform", "transform"+k.name, key{op: "transform" + k.name})
	for _, f := range [][2]string{{"plane", "R8"}, {"positions", "R9"}, {"addend", "R10"}, {"n", "R11"}, {"positionRow", "BX"}} {
		t.p("MOVQ transformArgs_%s(DI), %s", f[0], f[1])
	}
	if k.transform == toomcook.Input {
		t.p("IMUL3Q $64, transformArgs_left(DI), AX")
		t.p("SUBQ AX, R8")
	}
	t.positionSteps()
	t.p("LEAQ (SI)(BX*4), R15")
	t.label("tile")
	if k.transform.Back() {
		t.transformColumns(k)
		t.transformRows(k)
	} else {
		t.transformRows(k)
		t.transformColumns(k)
	}
	for _, f := range [][2]string{{"plane", "R8"}, {"position", "R9"}, {"addend", "R10"}} {
		t.p("ADDQ transformArgs_%sStep(DI), %s", f[0], f[1])
	}
	t.p("DECQ R11")
	t.p("JNZ tile")
	t.end()
}

// tilesAhead is how many tiles ahead lines are asked for. The processor does not
// foresee runs that are so short and so far apart.
const tilesAhead = 2

func (t *target) transformRows(k tileKernel) {
	t.p("MOVQ R8, AX")
	t.p("MOVQ R10, R13")
	t.p("IMUL3Q $%d, transformArgs_top(DI), DX", halfRow)
	t.p("ADDQ transformArgs_half(DI), DX")
	plane := func(i, part int) string { return fmt.Sprintf("%d(AX)", 64*i+part) }
	half := func(i, part int) string { return fmt.Sprintf("%d(DX)", 64*i+part) }
	fetch := func(pointer, step string, n int) {
		t.p("MOVQ transformArgs_%sStep(DI), R12", step)
		for i := range n {
			t.p("PREFETCHT0 %d(%s)(R12*%d)", 64*i, pointer, tilesAhead)
		}
	}
	t.pass(k, "rows", "across", func(p toomcook.Program, factors []float32) {
		from, to, pixels := plane, half, p.Inputs
		if k.transform.Back() {
			from, to, pixels = half, plane, len(p.Outputs)
		}
		if k.far {
			fetch("AX", "plane", pixels)
		}
		if k.add {
			fetch("R13", "addend", pixels)
		}
		if k.transform == toomcook.Input {
			from = t.bordered(pixels)
		}
		t.program(p, factors, from, to, k.add)
		if k.add {
			t.p("ADDQ transformArgs_addendRow(DI), R13")
		}
		t.p("ADDQ transformArgs_planeRow(DI), AX")
		t.p("ADDQ $%d, DX", halfRow)
	})
}

// bordered addresses a row of n pixels whose first and last may stand for zeros: by R12 and R13.
func (t *target) bordered(n int) func(i, part int) string {
	pointers := map[int]string{0: "R12", n - 1: "R13"}
	for _, side := range [][2]string{{"left", "R12"}, {"right", "R13"}} {
		t.p("MOVQ AX, %s", side[1])
		t.p("CMPQ transformArgs_%s(DI), $0", side[0])
		t.p("CMOVQNE transformArgs_zeros(DI), %s", side[1])
	}
	return func(i, part int) string { return fmt.Sprintf("%d(%s)", 64*i+part, cmp.Or(pointers[i], "AX")) }
}

func (t *target) transformColumns(k tileKernel) {
	t.p("MOVQ R9, AX")
	t.p("MOVQ transformArgs_half(DI), DX")
	positions := func(i, part int) string {
		return fmt.Sprintf("%d(AX)%s", part, []string{"", "(BX*1)", "(BX*2)", "(SI*1)", "(BX*4)", "(R14*1)", "(SI*2)", "(R15*1)"}[i])
	}
	half := func(i, part int) string { return fmt.Sprintf("%d(DX)", halfRow*i+part) }
	t.pass(k, "columns", "down", func(p toomcook.Program, factors []float32) {
		from, to, n := half, positions, len(p.Outputs)
		if k.transform.Back() {
			from, to, n = positions, half, p.Inputs
		}
		for i := range n {
			t.p("PREFETCHT0 %s", positions(i, 64*tilesAhead))
		}
		t.program(p, factors, from, to, false)
		t.p("ADDQ transformArgs_positionColumn(DI), AX")
		t.p("ADDQ $64, DX")
	})
}

// pass writes a loop over the rows or columns for each cut, and the jumps to that of a field. As
// many factors as fit stay in the last registers.
func (t *target) pass(k tileKernel, lines, cut string, line func(p toomcook.Program, factors []float32)) {
	t.p("MOVQ transformArgs_%s(DI), CX", lines)
	t.p("MOVQ transformArgs_%s(DI), R12", cut)
	for i := 1; i < len(toomcook.Cuts); i++ {
		t.p("CMPQ R12, $%d", i)
		t.p("JEQ %s%d", cut, i)
	}
	for i, c := range toomcook.Cuts {
		p := k.transform.Program(c)
		factors := factorsOf(p)
		factors = factors[:min(len(factors), t.regs-registersOf(p))]
		t.label(fmt.Sprint(cut, i))
		for j, f := range factors {
			t.p("VMOVUPS %s, %s", t.unnamed(f), t.v(t.regs-1-j))
		}
		t.label(fmt.Sprint(lines, i))
		line(p, factors)
		t.p("DECQ CX")
		t.p("JNZ %s%d", lines, i)
		t.p("JMP %sDone", lines)
	}
	t.label(lines + "Done")
}

// unnamed is a constant that its bits name.
func (t *target) unnamed(f float32) string { return t.constant(nameOf(f), f) }

func nameOf(f float32) string { return fmt.Sprintf("factor%08x", math.Float32bits(f)) }

// program writes p for each register of a pixel.
func (t *target) program(p toomcook.Program, factors []float32, from, to func(i, part int) string, add bool) {
	factor := func(f float32) string {
		if j := slices.Index(factors, f); j >= 0 {
			return t.v(t.regs - 1 - j)
		}
		return t.unnamed(f)
	}
	move := func(d, x int) {
		if d != x {
			t.p("VMOVAPS %s, %s", t.v(x), t.v(d))
		}
	}
	for part := 0; part < 64; part += t.width {
		registerMachine{
			load: func(r, i int) { t.p("VMOVUPS %s, %s", from(i, part), t.v(r)) },
			store: func(r, i int) {
				if add {
					t.p("VADDPS %d(R13), %[2]s, %[2]s", 64*i+part, t.v(r))
				}
				t.p("VMOVUPS %s, %s", t.v(r), to(i, part))
			},
			begin: func(d int, f float32, x int) {
				if f == 1 {
					move(d, x)
					return
				}
				t.p("VMULPS %s, %s, %s", factor(f), t.v(x), t.v(d))
			},
			add: func(d, sum int, f float32, x int) {
				switch {
				case f == 1:
					t.p("VADDPS %s, %s, %s", t.v(x), t.v(sum), t.v(d))
				case f == -1:
					t.p("VSUBPS %s, %s, %s", t.v(x), t.v(sum), t.v(d))
				case f > 0:
					move(d, sum)
					t.p("VFMADD231PS %s, %s, %s", factor(f), t.v(x), t.v(d))
				default:
					move(d, sum)
					t.p("VFNMADD231PS %s, %s, %s", factor(-f), t.v(x), t.v(d))
				}
			},
		}.run(p)
	}
}

// positionSteps sets SI and R14 from BX.
func (t *target) positionSteps() {
	t.p("LEAQ (BX)(BX*2), SI")
	t.p("LEAQ (BX)(BX*4), R14")
}

// place is the address of position j of the row of positions at base.
func place(base string, j int) string {
	return "(" + base + ")" + []string{"", "(BX*1)", "(BX*2)", "(SI*1)", "(BX*4)", "(R14*1)"}[j]
}
