package device

import (
	"reflect"
	"slices"
)

// fuse makes a convolution that is only added to another value add to it
// itself, which saves a buffer and a pass over memory: the up-projection of
// every adapter is one. It takes the place of the Add, whose result is then the
// other value's buffer.
func (l *OpList) fuse() {
	uses := make(useList, len(l.Shapes))
	for i, op := range l.Ops {
		uses.add(i, op)
	}
	replace := func(i int, op Op) {
		uses.remove(i, l.Ops[i])
		uses.add(i, op)
		l.Ops[i] = op
	}
	for i := range l.Ops {
		add, ok := l.Ops[i].(*Add)
		if !ok {
			continue
		}
		for _, side := range [][2]Value{{add.X, add.Y}, {add.Y, add.X}} {
			kept, sum := side[0], side[1]
			j, conv := l.fusible(uses, i, kept, sum)
			if conv == nil {
				continue
			}
			fused := *conv
			fused.Y, fused.Accumulate = kept, true
			replace(i, &fused)
			replace(j, nil)
			for _, k := range slices.Clone(uses[add.Z]) {
				if k > i {
					replace(k, rename(l.Ops[k], add.Z, kept))
				}
			}
			for k := range l.Outputs {
				if l.Outputs[k].Value == add.Z {
					l.Outputs[k].Value = kept
				}
			}
			break
		}
	}
	l.Ops = slices.DeleteFunc(l.Ops, func(op Op) bool { return op == nil })
}

// fusible returns the convolution that makes sum, and its position, if nothing
// but the Add at i reads sum or, later, kept; and if the convolution may run at
// i as well.
func (l *OpList) fusible(uses useList, i int, kept, sum Value) (int, *Convolution) {
	if kept == sum || len(uses[sum]) != 2 || l.Named(sum) || l.Named(kept) || uses[kept][len(uses[kept])-1] != i {
		return 0, nil
	}
	j := uses[sum][0]
	conv, ok := l.Ops[j].(*Convolution)
	if !ok || conv.Bias != NoParam || conv.Accumulate || conv.X == kept {
		return 0, nil
	}
	for _, op := range l.Ops[j:i] {
		if op != nil && slices.Contains(op.Writes(), conv.X) {
			return 0, nil
		}
	}
	return j, conv
}

// useList holds, for each value, the ascending positions of the ops that read or write it.
type useList [][]int

func (u useList) add(i int, op Op) {
	for _, v := range operands(op) {
		if at, found := slices.BinarySearch(u[v], i); !found {
			u[v] = slices.Insert(u[v], at, i)
		}
	}
}

func (u useList) remove(i int, op Op) {
	for _, v := range operands(op) {
		u[v] = slices.DeleteFunc(u[v], func(k int) bool { return k == i })
	}
}

// operands returns the values that op reads or writes.
func operands(op Op) []Value {
	if op == nil {
		return nil
	}
	return present(append(op.Reads(), op.Writes()...)...)
}

func present(values ...Value) []Value {
	return slices.DeleteFunc(values, func(v Value) bool { return v == NoValue })
}

// Named reports whether v is an input or an output.
func (l *OpList) Named(v Value) bool {
	is := func(n NamedValue) bool { return n.Value == v }
	return slices.ContainsFunc(l.Inputs, is) || slices.ContainsFunc(l.Outputs, is)
}

// rename returns a copy of op in which the value from is called to.
func rename(op Op, from, to Value) Op {
	c := reflect.New(reflect.TypeOf(op).Elem())
	c.Elem().Set(reflect.ValueOf(op).Elem())
	for i := range c.Elem().NumField() {
		if f := c.Elem().Field(i); f.Type() == reflect.TypeFor[Value]() && Value(f.Int()) == from {
			f.SetInt(int64(to))
		}
	}
	return c.Interface().(Op)
}
