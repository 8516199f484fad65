package main

import (
	"fmt"
	"slices"
	"strings"
)

var neonForms = map[string]string{
	"+": "fadd", "-": "fsub", "*": "fmul", "/": "fdiv", "&": "and", "|": "orr", "^": "eor", "&^": "bic",
	"max": "fmax", "min": "fmin", "addInt": "add", "sqrt": "fsqrt", "shl23": "shl23", "fma": "fmla", "fms": "fmls", "set": "mov", "copy": "mov",
}

// neonSteps gives a machine's operands registers when they are first used.
type neonSteps struct {
	*group
	head      int // of the body, before the loops: there constants and vectors are loaded
	off       int // of the element from the tensors' pointers
	registers map[string]vec
	moved     map[string]string // what a register stands for, since a move needs no instruction
}

// steps begins a kernel whose tensors are at the pointers, and whose vectors are at R13.
func (g *group) steps(pointers ...string) (*neonSteps, machine) {
	s := &neonSteps{group: g, head: g.body.Len(), registers: map[string]vec{}, moved: map[string]string{}}
	slot := func(i int) string { return fmt.Sprint(64*i, " R13") }
	return s, machine{
		do: s.step, slot: slot, copies: 1,
		register: func(i int) string { return fmt.Sprint("V", i) },
		at:       func(tensor string) string { return fmt.Sprint(s.off, " ", pointers[strings.Index("dxyz", tensor)]) },
		constant: func(_ string, f float32) string { return s.loaded(nameOf(f), func() vec { return g.fixed(f) }) },
		vector: func(i int) string {
			return s.loaded(fmt.Sprint("s", i), func() vec { return s.read(slot(i), fmt.Sprint("s", i)) })
		},
	}
}

// loaded puts the instructions of load before the loops, once for a name.
func (s *neonSteps) loaded(name string, load func() vec) string {
	if _, ok := s.registers[name]; !ok {
		rest := slices.Clone(s.body.Bytes()[s.head:])
		s.body.Truncate(s.head)
		s.registers[name] = load()
		s.head = s.body.Len()
		s.body.Write(rest)
	}
	return name
}

// own is an operand's register, for writing.
func (s *neonSteps) own(name string) vec {
	delete(s.moved, name)
	if _, ok := s.registers[name]; !ok {
		s.registers[name] = s.wide()
	}
	return s.registers[name]
}

func inMemory(operand string) (off int, pointer string, ok bool) {
	_, err := fmt.Sscan(operand, &off, &pointer)
	return off, pointer, err == nil
}

// read returns an operand's value, which it loads into free if it is in memory.
func (s *neonSteps) read(operand, free string) vec {
	if off, pointer, ok := inMemory(operand); ok {
		s.get(pointer, off, s.own(free))
		return s.own(free)
	}
	if source, ok := s.moved[operand]; ok {
		return s.registers[source]
	}
	return s.own(operand)
}

func (s *neonSteps) step(op, d, a, b string) {
	const spare = "spare"
	if off, pointer, ok := inMemory(d); ok {
		s.put(s.read(a, spare), pointer, off)
		return
	}
	if _, _, ok := inMemory(a); op == "move" && !ok {
		s.moved[d] = a
		return
	}
	switch x := s.read(a, d); {
	case op == "move":
	case slices.Contains(ofOne, op):
		s.do(neonForms[op], s.own(d), x)
	case op == "larger":
		s.larger(s.own(d), s.read(b, spare), s.own("mask"))
	case op == "scaleAdd": // the sum is made in the spare register, which then takes d's place
		factor := s.read(d, "")
		if sum := s.read(b, spare); sum != s.own(spare) {
			s.do("mov", s.own(spare), sum)
		}
		s.do("fmla", s.own(spare), factor, x)
		s.registers[d], s.registers[spare] = s.own(spare), s.own(d)
	case op == "fma" || op == "fms":
		if sum := s.read(d, ""); sum != s.own(d) {
			s.do("mov", s.own(d), sum)
		}
		s.do(neonForms[op], s.own(d), x, s.read(b, spare))
	default:
		free := spare
		if d != a {
			free = d
		}
		y := s.read(b, free)
		s.do(neonForms[op], s.own(d), x, y)
	}
}

// stepPlane writes a plane kernel of steps. finish may be nil.
func (t *arm64) stepPlane(s neonStream, setup, finish func(m machine), one func(m machine, u int)) {
	s.open = func(p *neonPlane) (func(u, off int), func()) {
		steps, m := p.steps(dPixel, xPixel, yPixel)
		if setup != nil {
			setup(m)
		}
		return func(u, off int) {
				steps.off = off
				one(m, u)
			}, func() {
				if finish != nil {
					finish(m)
				}
			}
	}
	t.plane(s)
}
