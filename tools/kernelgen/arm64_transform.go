package main

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel/toomcook"
)

// transform writes a kernel of transformArgs, as that of amd64 is. R1, R2 and R3 address a tile's
// plane, positions and addend. Within a pass, R6 walks half, R5 the other side and R7 the addend.
// R9 to R15 hold one to seven steps between rows of positions.
func (t *arm64) transform(k tileKernel) {
	t.open("transform", "transform"+k.name, key{op: "transform" + k.name})
	for _, f := range [][2]string{{"plane", "R1"}, {"positions", "R2"}, {"addend", "R3"}, {"n", "R4"}, {"positionRow", "R9"}} {
		t.field("transformArgs", f[0], f[1])
	}
	for j := 2; j < toomcook.MostPoints; j++ {
		t.p("ADD R9, R%d, R%d", positionSteps+j-1, positionSteps+j)
	}
	if k.transform == toomcook.Input {
		t.field("transformArgs", "left", "R16")
		t.p("SUB R16<<6, R1")
	}
	t.label("tile")
	if k.transform.Back() {
		t.transformColumns(k)
		t.transformRows(k)
	} else {
		t.transformRows(k)
		t.transformColumns(k)
	}
	t.advance("planeStep", "R1")
	t.advance("positionStep", "R2")
	t.advance("addendStep", "R3")
	t.next("R4", "tile")
	t.end()
}

// advance adds a field of transformArgs to a pointer.
func (t *arm64) advance(field, pointer string) {
	t.field("transformArgs", field, "R16")
	t.p("ADD R16, %s", pointer)
}

func (t *arm64) transformRows(k tileKernel) {
	t.p("MOVD R1, R5")
	t.p("MOVD R3, R7")
	t.field("transformArgs", "half", "R6")
	t.field("transformArgs", "top", "R16")
	t.p("ADD R16<<%d, R6", bits.TrailingZeros(halfRow))
	from, to := "R5", "R6"
	if k.transform.Back() {
		from, to = to, from
	}
	t.pass(k, "rows", "across", func(p toomcook.Program) {
		var border map[int]string
		if k.transform == toomcook.Input {
			border = t.bordered(p.Inputs)
		}
		for part := 0; part < 64; part += 16 {
			t.program(p, func(r, i int) { t.load(cmp.Or(border[i], from), 64*i+part, r) }, func(r, i int) {
				if k.add {
					old := registersOf(p)
					t.load("R7", 64*i+part, old)
					t.op("fadd", r, r, old)
				}
				t.store(r, to, 64*i+part)
			})
		}
		t.advance("addendRow", "R7")
		t.advance("planeRow", "R5")
		t.p("ADD $%d, R6", halfRow)
	})
}

// bordered returns what addresses the first and the last of a row's n pixels: it, or zeros.
func (t *arm64) bordered(n int) map[int]string {
	for _, side := range [][2]string{{"left", "R19"}, {"right", "R20"}} {
		t.field("transformArgs", "zeros", side[1])
		t.field("transformArgs", side[0], "R16")
		t.p("CMP $0, R16")
		t.p("CSEL EQ, R5, %s, %[1]s", side[1])
	}
	return map[int]string{0: "R19", n - 1: "R20"}
}

func (t *arm64) transformColumns(k tileKernel) {
	const quarter = 17 // the register that addresses one of the positions
	t.p("MOVD R2, R5")
	t.field("transformArgs", "half", "R6")
	t.pass(k, "columns", "down", func(p toomcook.Program) {
		for part := 0; part < 64; part += 16 {
			t.p("ADD $%d, R5, R%d", part, quarter)
			if k.transform.Back() {
				t.program(p, func(r, i int) { t.loadPosition(quarter, i, r) }, func(r, i int) { t.store(r, "R6", halfRow*i+part) })
			} else {
				t.program(p, func(r, i int) { t.load("R6", halfRow*i+part, r) }, func(r, i int) { t.storePosition(r, quarter, i) })
			}
		}
		t.advance("positionColumn", "R5")
		t.p("ADD $64, R6")
	})
}

// pass writes a loop over the rows or columns for each cut, and the jumps to that of a field. The
// factors stay in the last registers.
func (t *arm64) pass(k tileKernel, lines, cut string, line func(toomcook.Program)) {
	t.field("transformArgs", lines, "R8")
	t.field("transformArgs", cut, "R16")
	for i := 1; i < len(toomcook.Cuts); i++ {
		t.p("CMP $%d, R16", i)
		t.p("BEQ %s%d", cut, i)
	}
	for i, c := range toomcook.Cuts {
		p := k.transform.Program(c)
		if registersOf(p)+1+len(factorsOf(p)) > 32 {
			panic("arm64: too few registers for the transform " + k.name)
		}
		t.label(fmt.Sprint(cut, i))
		for j, f := range factorsOf(p) {
			t.constant(f, 31-j)
		}
		t.label(fmt.Sprint(lines, i))
		line(p)
		t.next("R8", fmt.Sprint(lines, i))
		t.p("B %sDone", lines)
	}
	t.label(lines + "Done")
}

// program writes p for a quarter of the lanes.
func (t *arm64) program(p toomcook.Program, load, store func(register, i int)) {
	factor := func(f float32) int { return 31 - slices.Index(factorsOf(p), f) }
	move := func(d, x int) {
		if d != x {
			t.op("mov", d, x)
		}
	}
	registerMachine{
		load: load, store: store,
		begin: func(d int, f float32, x int) {
			if f == 1 {
				move(d, x)
				return
			}
			t.op("fmul", d, x, factor(f))
		},
		add: func(d, sum int, f float32, x int) {
			switch {
			case f == 1:
				t.op("fadd", d, sum, x)
			case f == -1:
				t.op("fsub", d, sum, x)
			case f > 0:
				move(d, sum)
				t.fmlaElement(d, x, factor(f), 0)
			default:
				move(d, sum)
				t.fmlsElement(d, x, factor(-f), 0)
			}
		},
	}.run(p)
}

// positionSteps numbers the registers of steps between positions: register positionSteps+j holds j steps.
const positionSteps = 8

// loadPosition loads position j of the row of positions at a register.
func (t *arm64) loadPosition(row, j, v int) {
	if j == 0 {
		t.load(fmt.Sprintf("R%d", row), 0, v)
		return
	}
	t.loadAt(row, positionSteps+j, v)
}

func (t *arm64) storePosition(v, row, j int) {
	if j == 0 {
		t.store(v, fmt.Sprintf("R%d", row), 0)
		return
	}
	t.storeAt(v, row, positionSteps+j)
}
