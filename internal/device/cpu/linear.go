package cpu

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// isLinear reports whether a convolution is one for [kernel.Linear].
func (r *rewriting) isLinear(w device.ParamID, k [2]int, conv device.Conv) bool {
	dims := r.params[w].Dims
	return r.borrows(w) && k == [2]int{1, 1} && conv.Stride == 1 && dims[0]%lanes == 0 && dims[1]%lanes == 0
}

// linear compiles a linear layer. Without Tokens, it is one of the pixels of a convolution that borrows its weights.
func (c *compiler) linear(o *device.Dense) step {
	y, x, bias := c.layout(o.Y), c.layout(o.X), c.raw(o.Bias)
	l, h, w := kernel.Linear{In: x.C, Out: y.C, Transposed: o.Transposed}, y.H, y.W
	view := (*layout).view
	var weights func(*stream) []float32
	if o.Tokens == 0 {
		weights = c.unpacked(o.W)
	} else {
		l.In, l.Out, l.Packed, l.Int16, h = x.C/o.Tokens, y.C/o.Tokens, true, c.int16, o.Tokens
		view = func(v *layout, s *stream) kernel.View { return kernel.Sequence(v.buffer(s), v.C/o.Tokens) }
		weights = c.store.reserve(packing{param: o.W, linear: l}, l.PackedLen()).of
	}
	addend := &layout{}
	if o.Addend != device.NoValue {
		addend = c.layout(o.Addend)
	}
	c.scratch = max(c.scratch, l.ScratchLen(h, w))
	return func(s *stream) {
		l.Run(kernel.LinearOperands{H: h, W: w, Y: view(y, s), X: view(x, s), Addend: view(addend, s), Weights: weights(s), Bias: bias.of(s)}, s.scratch, s.share)
	}
}

// accumulated is the Addend of an op that may add to its result.
func accumulated(result device.Value, accumulate bool) device.Value {
	if accumulate {
		return result
	}
	return device.NoValue
}
