package clip

import "slices"

// A Vector receives one unit's values. Its writer reaches them only through Block, so that every
// coordinate that it can change is clipped with this unit, and cleared before the next.
type Vector struct {
	values []float32
	blocks []span // handed out since the last take
}

// span is a range [from, to) of coordinates.
type span struct{ from, to int }

// NewVector returns a Vector that is stored in values.
func NewVector(values []float32) *Vector { return &Vector{values: values} }

// Len returns the number of coordinates.
func (v *Vector) Len() int { return len(v.values) }

// Block returns the coordinates [from, to), which hold what this unit has added to them so far.
func (v *Vector) Block(from, to int) []float32 {
	v.blocks = append(v.blocks, span{from, to})
	return v.values[from:to:to]
}

// take moves the blocks that were handed out to the start of dst, and returns their disjoint spans
// in order, and their total length. The spans are valid until the next call of Block.
func (v *Vector) take(dst []float32) (spans []span, n int) {
	slices.SortFunc(v.blocks, func(x, y span) int { return x.from - y.from })
	spans = v.blocks[:0]
	for _, s := range v.blocks {
		if last := len(spans) - 1; last >= 0 && s.from < spans[last].to {
			spans[last].to = max(spans[last].to, s.to)
		} else {
			spans = append(spans, s)
		}
	}
	for _, s := range spans {
		n += copy(dst[n:], v.values[s.from:s.to])
		clear(v.values[s.from:s.to])
	}
	v.blocks = v.blocks[:0]
	return spans, n
}

func (v *Vector) wipe() {
	clear(v.values)
	clear(v.blocks[:cap(v.blocks)])
}
