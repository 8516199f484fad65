package main

import (
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel/toomcook"
)

// registerMachine writes the instructions of a program of package toomcook.
type registerMachine struct {
	load, store func(register, i int) // input or output i
	// begin sets d to factor·x; add sets d to sum + factor·x. d may be x in the one, sum in the other.
	begin func(d int, factor float32, x int)
	add   func(d, sum int, factor float32, x int)
}

// run gives the values of a program the lowest registers that are free, and returns how many it
// took. An input is loaded when it is first needed. A register that was stored may be changed.
func (m registerMachine) run(p toomcook.Program) (taken int) {
	last := map[int]int{} // the sum that reads a value last
	for i, s := range p.Sums {
		for _, t := range s {
			last[t.Value] = i
		}
	}
	const free = -1
	var holds []int // by register
	take := func(value int) int {
		r := slices.Index(holds, free)
		if r < 0 {
			r, holds = len(holds), append(holds, free)
		}
		holds[r] = value
		return r
	}
	register := func(value int) int {
		r := slices.Index(holds, value)
		if r < 0 {
			r = take(value)
			m.load(r, value)
		}
		return r
	}
	for i, s := range p.Sums {
		sum := register(s[0].Value)
		d := sum
		if last[s[0].Value] > i {
			d = take(p.Inputs + i)
		}
		holds[d] = p.Inputs + i
		if s[0].Factor != 1 || len(s) == 1 {
			m.begin(d, s[0].Factor, sum)
			sum = d
		}
		for _, t := range s[1:] {
			x := register(t.Value)
			m.add(d, sum, t.Factor, x)
			if sum = d; last[t.Value] == i {
				holds[x] = free
			}
		}
		if o := slices.Index(p.Outputs, p.Inputs+i); o >= 0 { // which no sum reads
			m.store(d, o)
			holds[d] = free
		}
	}
	return len(holds)
}

// registersOf is how many registers the values of a program take.
func registersOf(p toomcook.Program) int {
	move := func(int, int) {}
	return registerMachine{move, move, func(int, float32, int) {}, func(int, int, float32, int) {}}.run(p)
}

// factorsOf lists the constants of a program, the most used first. A term that is added needs
// no sign, and none for ±1.
func factorsOf(p toomcook.Program) (factors []float32) {
	uses := map[float32]int{}
	for _, s := range p.Sums {
		for i, t := range s {
			f := t.Factor
			if i > 0 {
				f = max(f, -f)
			}
			if uses[f]++; f != 1 && uses[f] == 1 {
				factors = append(factors, f)
			}
		}
	}
	slices.SortStableFunc(factors, func(a, b float32) int { return uses[b] - uses[a] })
	return factors
}

// tileKernel is a kernel of transformArgs.
type tileKernel struct {
	name      string
	transform toomcook.Transform
	add       bool
	far       bool // the planes are values, not scratch
}

var tileKernels = []tileKernel{
	{name: "Input", transform: toomcook.Input, far: true},
	{name: "OutputGradient", transform: toomcook.OutputGradient},
	{name: "Weights", transform: toomcook.Weights},
	{name: "Output", transform: toomcook.Output, far: true},
	{name: "OutputAdd", transform: toomcook.Output, add: true, far: true},
	{name: "WeightGradient", transform: toomcook.WeightGradient},
}

// halfRow is the bytes of a row of a tile between its two passes.
const halfRow = 64 * toomcook.MostPoints
