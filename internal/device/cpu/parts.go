package cpu

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
)

// A part is a value that lies in some channels of another, so that nothing is copied to join
// values, or to take their gradients apart.
type part struct {
	whole  device.Value
	first  int  // channel
	sliced bool // the whole is written first, and not the part
}

// findParts drops the ops that parts make needless. A value is a part of one whole at most, and
// then is none itself.
func (r *rewriting) findParts() {
	uses, wholes := users(r.Ops), map[device.Value]bool{}
	free := func(v device.Value) bool {
		_, taken := r.parts[v]
		return !taken && !r.Named(v)
	}
	// An adapter may add to a value after op, where the copy that op makes must stay as it is.
	final := func(v device.Value, op device.Op) bool {
		later := uses[v][slices.Index(uses[v], op)+1:]
		return !slices.ContainsFunc(later, func(o device.Op) bool { return writes(o, v) })
	}
	for _, o := range opsOf[*device.Concat](r.Ops) {
		if o.X != o.Y && free(o.X) && free(o.Y) && !wholes[o.X] && !wholes[o.Y] && final(o.X, o) && final(o.Y, o) && final(o.Z, o) {
			r.parts[o.X], r.parts[o.Y] = part{whole: o.Z}, part{whole: o.Z, first: r.Shapes[o.X].C}
			wholes[o.Z] = true
			r.replace(o)
		}
	}
	for _, o := range opsOf[*device.SliceChannels](r.Ops) {
		// Gradients are added to the part, so that nothing else may read those channels again.
		others := uses[o.Y][slices.Index(uses[o.Y], device.Op(o))+1:]
		overlaps := func(op device.Op) bool {
			s, ok := op.(*device.SliceChannels)
			return !ok || s.Y != o.Y || s.From < o.From+r.Shapes[o.X].C && o.From < s.From+r.Shapes[s.X].C
		}
		if !o.Accumulate && free(o.X) && free(o.Y) && !slices.ContainsFunc(others, overlaps) {
			r.parts[o.X] = part{whole: o.Y, first: o.From, sliced: true}
			r.replace(o)
		}
	}
}

// shareHalos gives a whole and its parts the border that any of them needs.
func (r *rewriting) shareHalos(halos []halo) {
	for v, p := range r.parts {
		halos[p.whole] = halos[p.whole].union(halos[v])
	}
	for v, p := range r.parts {
		halos[v] = halos[p.whole]
	}
}

// shareSpans lets a whole live as long as any of its parts, which take no room of their own.
func (r *rewriting) shareSpans(spans []device.Span) {
	for v, p := range r.parts {
		whole := spans[p.whole]
		spans[p.whole] = device.Span{First: min(whole.First, spans[v].First), Last: max(whole.Last, spans[v].Last)}
		spans[v] = device.Span{First: 0, Last: -1}
	}
}
