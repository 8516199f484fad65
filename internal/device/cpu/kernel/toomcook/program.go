package toomcook

import "slices"

// A Program computes linear combinations. Its values are the inputs and then the sums.
type Program struct {
	Inputs  int
	Sums    []Sum
	Outputs []int // values, ascending
}

// A Sum is the product of its first term, to which the others are added in their order, each
// with one rounding.
type Sum []Term

// A Term is a multiple of an earlier value.
type Term struct {
	Factor float32
	Value  int
}

func (p *Program) value(s Sum) int {
	p.Sums = append(p.Sums, s)
	return p.Inputs + len(p.Sums) - 1
}

func (p *Program) output(s Sum) { p.Outputs = append(p.Outputs, p.value(s)) }

// outputPair appends the outputs even ± point·odd.
func (p *Program) outputPair(even, odd int, point float64) {
	p.output(Sum{{1, even}, {float32(point), odd}})
	p.output(Sum{{1, even}, {float32(-point), odd}})
}

type span struct{ first, n int }

// restricted keeps some outputs and some inputs; the other inputs are taken for zero. A sum
// begins with a term that needs no multiplication, if it has one.
func (p Program) restricted(inputs, outputs span) Program {
	kept := p.Outputs[outputs.first:][:outputs.n]
	needed := map[int]bool{}
	for v := p.Inputs + len(p.Sums) - 1; v >= p.Inputs; v-- {
		if needed[v] || slices.Contains(kept, v) {
			needed[v] = true
			for _, t := range p.Sums[v-p.Inputs] {
				needed[t.Value] = true
			}
		}
	}
	q, renamed := Program{Inputs: inputs.n}, map[int]int{}
	for i := range inputs.n {
		renamed[inputs.first+i] = i
	}
	for i, old := range p.Sums {
		if !needed[p.Inputs+i] {
			continue
		}
		var s Sum
		for _, t := range old {
			if v, ok := renamed[t.Value]; ok {
				s = append(s, Term{t.Factor, v})
			}
		}
		plain := max(0, slices.IndexFunc(s, func(t Term) bool { return t.Factor == 1 }))
		s[0], s[plain] = s[plain], s[0]
		renamed[p.Inputs+i] = q.value(s)
	}
	for _, v := range kept {
		q.Outputs = append(q.Outputs, renamed[v])
	}
	return q
}
