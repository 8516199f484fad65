package device

// A pullback stands in a Builder for the reverse list that takes DY, the gradient of Y, to DX.
type pullback struct {
	DX, DY, Y Value
	ops       []Op
}

// Pullback is the gradient of x that follows from dy, a gradient of y: the vector-Jacobian product of the
// frozen ops between them. Later ops may read it. dy is overwritten.
func (b *Builder) Pullback(y, dy, x Value) Value {
	b.checkSame("pull back", y, dy)
	if b.size > 0 {
		b.fail("a pullback needs a network without trainable parameters")
	}
	if b.err != nil {
		return x
	}
	r, err := differentiate(b.attached(needed(b.ops, []Value{y})), b.shapes, b.params, y, dy, x)
	if err != nil {
		b.err = err
		return x
	}
	b.shapes = r.shapes
	return b.record(r.gradient(x), &pullback{DX: r.gradient(x), DY: dy, Y: y, ops: r.ops})
}

func (o *pullback) Reads() []Value      { return []Value{o.DY, o.Y} }
func (o *pullback) Writes() []Value     { return []Value{o.DX} }
func (o *pullback) backward(r *reverse) { r.refuse(o.DX, "a pullback has no gradient") }
