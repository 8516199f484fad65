package cpu

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// transformable reports whether Winograd's transforms apply to a convolution.
func transformable(k [2]int, c device.Conv) bool { return k == [2]int{3, 3} && c.Stride == 1 }

// winogradPays: of the convolutions that package kernel has transforms for, those that they make
// faster, in the kinds that have no tiledConvolution. out is the plane that is written.
func (a arithmetic) winogradPays(cin, cout int, out device.Shape, k [2]int, c device.Conv) bool {
	return !a.rewrites && transformable(k, c) && kernel.WinogradPays(cin, cout, out.H, out.W)
}

func (c *compiler) byTransforms(o *device.Convolution) bool {
	x, y := c.layout(o.X), c.layout(o.Y)
	return c.winogradPays(x.C, y.C, y.Shape, o.Kernel, o.Conv) && !c.amxPays(x.Shape, y.Shape)
}

// transformedConvolution computes an op and, if that takes the same transforms of its input, the
// next one: an adapter's first convolution follows the one that it adapts, and is little else.
func (c *compiler) transformedConvolution(o *device.Convolution) step {
	x := c.layout(o.X)
	result := func(op int, o *device.Convolution) func(*stream) kernel.WinogradOf {
		y := c.layout(o.Y)
		w := packing{param: o.W, cout: y.C, cin: x.C, winograd: true}
		return c.transformed(op, y, x, x.pixel(-o.Conv.Top, -o.Conv.Left), w, c.raw(o.Bias), o.Accumulate)
	}
	first, next := result(c.op, o), c.sibling(o)
	if next == nil {
		return func(s *stream) { kernel.Winograd(x.buffer(s), s.scratch, first(s)) }
	}
	c.taken = c.op + 1
	second := result(c.op+1, next)
	return func(s *stream) { kernel.Winograd(x.buffer(s), s.scratch, first(s), second(s)) }
}

// sibling is the next op if it can run together with o. Its result cannot lie on memory that o
// uses, for that is in use after it.
func (c *compiler) sibling(o *device.Convolution) *device.Convolution {
	if c.spans[o.Y].Last <= c.op || c.op+1 == len(c.list.Ops) {
		return nil
	}
	next, ok := c.list.Ops[c.op+1].(*device.Convolution)
	if !ok || next.X != o.X || next.Y == o.Y || next.Conv != o.Conv || !c.byTransforms(next) {
		return nil
	}
	return next
}

// transformed prepares an op that writes or adds to y the convolution of x by transforms. base is
// the offset of the first tap of pixel (0, 0) in the buffer of x.
func (c *compiler) transformed(op int, y, x *layout, base int, p packing, bias weights, add bool) func(*stream) kernel.WinogradOf {
	spec := kernel.NewWinogradSpec(kernel.WinogradGeometry{
		Cin: x.C, Cout: y.C, Rows: y.H, Cols: y.W, XBase: base, XChan: x.plane, XRow: x.row,
		DstBase: y.base, DstChan: y.plane, DstRow: y.row,
	})
	c.scratch = max(c.scratch, spec.ScratchLen())
	c.executed[c.origin(op)] = algorithm{winogradName, 2 * spec.Products()}
	w := c.pack(p)
	return func(s *stream) kernel.WinogradOf {
		return kernel.WinogradOf{Dst: y.buffer(s), W: w.of(s), Bias: bias.of(s), Spec: spec, Accumulate: add}
	}
}
