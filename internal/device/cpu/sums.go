package cpu

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
)

// absorbSums lets a tiledConvolution add what the list adds to its result and nothing else reads: a
// residual connection, or the vector of the time. That saves a buffer and a pass over memory.
func (r *rewriting) absorbSums() {
	for _, o := range opsOf[*device.AddChannels](r.Ops) {
		r.absorb(o, o.Y, o.X, o.V, func(y *tiledResult) *device.Value { return &y.vector })
	}
	addend := func(y *tiledResult) *device.Value { return &y.addend }
	for _, o := range opsOf[*device.Add](r.Ops) {
		if !r.absorb(o, o.Z, o.Y, o.X, addend) {
			r.absorb(o, o.Z, o.X, o.Y, addend)
		}
	}
}

// absorb does so for the op that sets sum to y + other, if y allows it. Adapters may add to y in
// between. field is where a result names other.
func (r *rewriting) absorb(op device.Op, sum, y, other device.Value, field func(*tiledResult) *device.Value) bool {
	uses := slices.DeleteFunc(slices.Clone(r.Ops), func(o device.Op) bool { return !reads(o, y) && !writes(o, y) })
	conv, ok := uses[0].(*tiledConvolution)
	if !ok || r.Named(y) || y == other || y == sum || uses[len(uses)-1] != op {
		return false
	}
	result := &conv.results[slices.Index(conv.Writes(), y)]
	adapters := opsOf[*device.Convolution](uses)
	if *field(result) != device.NoValue || len(adapters) != len(uses)-2 ||
		slices.ContainsFunc(adapters, func(a *device.Convolution) bool { return reads(a, y) }) || !r.postpone(conv, op, other) {
		return false
	}
	result.y, *field(result) = sum, other
	for _, a := range adapters {
		renamed := *a
		renamed.Y = sum
		r.replace(a, &renamed)
	}
	r.replace(op)
	return true
}

// postpone moves an op, and those that must follow it, directly before a later one, unless they
// write a value. The op then finds that as the later one would.
func (r *rewriting) postpone(op, until device.Op, v device.Value) bool {
	between := r.Ops[slices.Index(r.Ops, op):slices.Index(r.Ops, until)]
	var early, late []device.Op
	for _, o := range between {
		if o != op && !slices.ContainsFunc(late, func(before device.Op) bool { return changes(before, o) || changes(o, before) }) {
			early = append(early, o)
			continue
		}
		if writes(o, v) {
			return false
		}
		late = append(late, o)
	}
	copy(between, append(early, late...))
	return true
}

// changes reports whether a writes what b reads or writes.
func changes(a, b device.Op) bool {
	return slices.ContainsFunc(a.Writes(), func(v device.Value) bool { return v != device.NoValue && (reads(b, v) || writes(b, v)) })
}
