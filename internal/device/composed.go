package device

// Layers that no device knows of: each records ops that exist as the gradients of other layers.

// Channels is the n channels of x from the given one on.
func (b *Builder) Channels(x Value, from, n int) Value {
	s := b.Shape(x)
	if from < 0 || from+n > s.C {
		b.fail("%v has no channels %d to %d", s, from, from+n-1)
		return x
	}
	y := b.value(Shape{n, s.H, s.W})
	return b.record(y, &SliceChannels{X: y, Y: x, From: from})
}

// AvgPool2 is the mean of each 2x2 pixels.
func (b *Builder) AvgPool2(x Value) Value {
	s := b.Shape(x)
	if s.H%2 != 0 || s.W%2 != 0 {
		b.fail("cannot halve the sides of %v", s)
		return x
	}
	sums := b.value(Shape{s.C, s.H / 2, s.W / 2})
	return b.Scale(b.record(sums, &UpsampleBackward{DX: sums, DY: x}), 0.25)
}

// ScaleShift is x·(1 + scale) + shift at every pixel, for the vectors scale and shift {C,1,1} (Perez et al.
// 2018, arXiv 1709.07871).
func (b *Builder) ScaleShift(x, scale, shift Value) Value {
	ones := b.value(b.Shape(x))
	return b.AddChannels(b.Multiply(x, b.AddChannels(b.record(ones, &Fill{Y: ones, S: 1}), scale)), shift)
}

// backward puts zeros around the gradient of the slice.
func (o *SliceChannels) backward(r *reverse) {
	plane := func(channels int) Value {
		s := r.shape(o.Y)
		return r.scratch(Shape{channels, s.H, s.W})
	}
	zeros := func(channels int) Value {
		v := plane(channels)
		r.emit(&Fill{Y: v})
		return v
	}
	concat := func(x, y Value) Value {
		z := plane(r.shape(x).C + r.shape(y).C)
		r.emit(&Concat{Z: z, X: x, Y: y})
		return z
	}
	dy := r.gradient(o.X)
	if o.From > 0 {
		dy = concat(zeros(o.From), dy)
	}
	if after := r.shape(o.Y).C - r.shape(dy).C; after > 0 {
		dy = concat(dy, zeros(after))
	}
	r.pass(o.Y, dy)
}

func (o *UpsampleBackward) backward(r *reverse) {
	r.setting(o.DY, func(d Value) Op { return &Upsample{Y: d, X: r.gradient(o.DX)} })
}

func (o *Fill) backward(*reverse) {}
