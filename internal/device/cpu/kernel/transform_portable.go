package kernel

import (
	"unsafe"

	"github.com/dploda/dploda/internal/device/cpu/kernel/toomcook"
)

// vectors are some pixels, so many floats apart.
type vectors struct {
	first *float32
	step  int
}

func transformPortable(op transformOp, a *transformArgs) {
	t := op.transform()
	rows := func(n int) {
		for i := range a.rows {
			from, to := vectors{offset(a.plane, (n*a.planeStep+i*a.planeRow)/4), Lanes}, vectors{offset(a.half, (a.top+i)*halfRow), Lanes}
			if op == transformInput {
				var row [halfRow]float32
				copy(row[a.left*Lanes:], unsafe.Slice(from.first, (a.columns-a.left-a.right)*Lanes))
				interpret(&programs[t][a.across], to, vectors{&row[0], Lanes}, nil)
				continue
			}
			if t.Back() {
				from, to = to, from
			}
			var addend *float32
			if op == transformOutputAdd {
				addend = offset(a.addend, (n*a.addendStep+i*a.addendRow)/4)
			}
			interpret(&programs[t][a.across], to, from, addend)
		}
	}
	columns := func(n int) {
		for j := range a.columns {
			from, to := vectors{offset(a.half, j*Lanes), halfRow}, vectors{offset(a.positions, (n*a.positionStep+j*a.positionColumn)/4), a.positionRow / 4}
			if t.Back() {
				from, to = to, from
			}
			interpret(&programs[t][a.down], to, from, nil)
		}
	}
	for n := range a.n {
		if t.Back() {
			columns(n)
			rows(n)
		} else {
			rows(n)
			columns(n)
		}
	}
}

// interpret runs a program, and adds adjacent pixels to its outputs unless addend is nil.
func interpret(p *toomcook.Program, to, from vectors, addend *float32) {
	var values [3 * toomcook.MostPoints]laneVector
	for i := range p.Inputs {
		values[i] = *pixel(from.first, i*from.step)
	}
	for i, s := range p.Sums {
		sum := &values[p.Inputs+i]
		for l, x := range &values[s[0].Value] {
			sum[l] = s[0].Factor * x
		}
		for _, t := range s[1:] {
			var factor laneVector
			fillLanes(&factor, t.Factor)
			fmaLanes(sum, &values[t.Value], &factor)
		}
	}
	for i, v := range p.Outputs {
		if addend != nil {
			addLanes(values[v][:], 0, pixel(addend, i*Lanes)[:])
		}
		*pixel(to.first, i*to.step) = values[v]
	}
}
