package main

import (
	"fmt"

	"github.com/dploda/dploda/internal/device/cpu/kernel/strassen"
)

// A strassenKernel is a transform of kernel.strassenArgs.
type strassenKernel struct {
	name   string
	matrix strassen.Matrix
	bias   bool // the parts are set, not added to
}

var strassenKernels = []strassenKernel{
	{"strassenWeights", strassen.W, false}, {"strassenInput", strassen.X, false},
	{"strassenOutput", strassen.Y, true}, {"strassenOutputAdd", strassen.Y, false},
}

// A lineMachine writes instructions on five variables of 16 floats each.
type lineMachine struct {
	loadPart, storePart         func(v, row, column int)
	loadBias                    func(v, row int)
	loadPosition, storePosition func(v int) // and go on to the next one
	move                        func(d, x int)
	add                         func(d, x, y int, subtract bool)
}

// transform writes that of one matrix. The variables 0 to 3 hold the parts of a product of the first level.
func (m lineMachine) transform(k strassenKernel) {
	const spare = 4
	part := func(outer strassen.Term, inner int) (row, column int) {
		return 2*outer.Row + inner/2, 2*outer.Column + inner%2
	}
	var begun [4]bool // the first level's parts of Y
	for _, outer := range strassen.Products {
		if k.matrix != strassen.Y {
			for q := range 4 {
				for i, t := range outer[k.matrix] {
					row, column := part(t, q)
					if m.loadPart([]int{q, spare}[i], row, column); i > 0 {
						m.add(q, q, spare, t.Negative)
					}
				}
			}
			for _, inner := range strassen.Products {
				sum := inner[k.matrix][0].Index()
				for _, t := range inner[k.matrix][1:] {
					m.add(spare, sum, t.Index(), t.Negative)
					sum = spare
				}
				m.storePosition(sum)
			}
			continue
		}
		var set [4]bool
		for _, inner := range strassen.Products {
			m.loadPosition(spare)
			for _, t := range inner[strassen.Y] {
				if q := t.Index(); set[q] {
					m.add(q, q, spare, t.Negative)
				} else {
					m.move(q, spare)
					set[q] = true
				}
			}
		}
		for _, t := range outer[strassen.Y] {
			for q := range 4 {
				row, column := part(t, q)
				if k.bias && !begun[t.Index()] {
					m.loadBias(spare, row)
				} else {
					m.loadPart(spare, row, column)
				}
				m.add(spare, spare, q, t.Negative)
				m.storePart(spare, row, column)
			}
			begun[t.Index()] = true
		}
	}
}

// strassen writes the transforms. R8 addresses a matrix's parts, R9 its positions and R10 its bias; AX walks the positions.
func (t *target) strassen() {
	halves := func(v int, f func(register string, off int)) {
		f(t.v(2*v), 0)
		f(t.v(2*v+1), 32)
	}
	part := func(row, column, off int) string { return fmt.Sprint(64*column+off, place("R8", row)) }
	position := func(v int, format string) {
		t.p("PREFETCHT0 (AX)(R13*%d)", tilesAhead)
		halves(v, func(r string, off int) { t.p(format, r, off) })
		t.p("ADDQ R12, AX")
	}
	m := lineMachine{
		loadPart: func(v, row, column int) {
			halves(v, func(r string, off int) { t.p("VMOVUPS %s, %s", part(row, column, off), r) })
		},
		storePart: func(v, row, column int) {
			halves(v, func(r string, off int) { t.p("VMOVUPS %s, %s", r, part(row, column, off)) })
		},
		loadBias:      func(v, row int) { halves(v, func(r string, _ int) { t.p("VBROADCASTSS %d(R10), %s", 64*row, r) }) },
		loadPosition:  func(v int) { position(v, "VMOVUPS %[2]d(AX), %[1]s") },
		storePosition: func(v int) { position(v, "VMOVUPS %s, %d(AX)") },
		move:          func(d, x int) { halves(d, func(r string, off int) { t.p("VMOVAPS %s, %s", t.v(2*x+off/32), r) }) },
		add: func(d, x, y int, subtract bool) {
			halves(d, func(r string, off int) {
				t.p("%s %s, %s, %s", map[bool]string{false: "VADDPS", true: "VSUBPS"}[subtract], t.v(2*y+off/32), t.v(2*x+off/32), r)
			})
		},
	}
	for _, k := range strassenKernels {
		t.open("strassen", k.name, key{op: k.name})
		for _, f := range [][2]string{
			{"parts", "R8"}, {"positions", "R9"}, {"bias", "R10"}, {"partRow", "BX"}, {"partStep", "R11"}, {"position", "R12"}, {"positionStep", "R13"}, {"n", "CX"},
		} {
			t.p("MOVQ strassenArgs_%s(DI), %s", f[0], f[1])
		}
		t.p("LEAQ (BX)(BX*2), SI")
		t.label("matrix")
		t.p("LEAQ (R8)(R11*%d), AX", tilesAhead)
		for i := range 16 {
			t.p("PREFETCHT0 %d%s", 64*(i%4), place("AX", i/4))
		}
		t.p("MOVQ R9, AX")
		m.transform(k)
		t.p("ADDQ R11, R8")
		t.p("ADDQ R13, R9")
		t.p("ADDQ $4, R10")
		t.p("DECQ CX")
		t.p("JNZ matrix")
		t.end()
	}
}

// strassen writes the transforms.
func (t *arm64) strassen() {
	const positions, bias, partRow, partStep, position, positionStep, n, at = "R1", "R2", "R3", "R4", "R5", "R6", "R7", "R8"
	rows, g := registers(9, 4), &group{arm64: t, size: 4}
	line := func(v int) vec { return vec{4 * v, 1} }
	m := lineMachine{
		loadPart:  func(v, row, column int) { g.get(rows[row], 64*column, line(v)) },
		storePart: func(v, row, column int) { g.put(line(v), rows[row], 64*column) },
		loadBias: func(v, row int) {
			t.p("MOVWU %d(%s), R26", 64*row, bias)
			for q := range 4 {
				t.p("VDUP R26, V%d.S4", 4*v+q)
			}
		},
		loadPosition: func(v int) {
			g.get(at, 0, line(v))
			t.p("ADD %s, %s", position, at)
		},
		storePosition: func(v int) {
			g.put(line(v), at, 0)
			t.p("ADD %s, %s", position, at)
		},
		move: func(d, x int) { g.do("mov", line(d), line(x)) },
		add: func(d, x, y int, subtract bool) {
			g.do(map[bool]string{false: "fadd", true: "fsub"}[subtract], line(d), line(x), line(y))
		},
	}
	for _, k := range strassenKernels {
		t.open("strassen", k.name, key{op: k.name})
		for _, f := range [][2]string{
			{"parts", rows[0]}, {"positions", positions}, {"bias", bias}, {"partRow", partRow}, {"partStep", partStep},
			{"position", position}, {"positionStep", positionStep}, {"n", n},
		} {
			t.field("strassenArgs", f[0], f[1])
		}
		t.label("matrix")
		for i, r := range rows[1:] {
			t.p("ADD %s, %s, %s", partRow, rows[i], r)
		}
		t.p("MOVD %s, %s", positions, at)
		m.transform(k)
		t.p("ADD %s, %s", partStep, rows[0])
		t.p("ADD %s, %s", positionStep, positions)
		t.p("ADD $4, %s", bias)
		t.next(n, "matrix")
		t.end()
	}
}
