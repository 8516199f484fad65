package cpu

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// leastSummedInputs: with fewer channels, as in a first layer, transposing takes longer than
// the products.
const leastSummedInputs = 5

// summedGeometry describes the gradient of a convolution's weights if that is summed over the
// examples as it is multiplied, and not made for each lane first.
func (c *compiler) summedGeometry(o *device.ConvolutionWeights) (g kernel.SummedGeometry, ok bool) {
	x, dy := c.layout(o.X), c.layout(o.DY)
	taps, base := inputTaps(x, o.Kernel, o.Conv)
	return kernel.SummedGeometry{
		Cin: x.C, Cout: dy.C, Taps: taps, Rows: dy.H, Cols: dy.W,
		XBase: base, XChan: x.plane, XRow: o.Conv.Stride * x.row, XPix: o.Conv.Stride * lanes,
		DYBase: dy.base, DYChan: dy.plane, DYRow: dy.row,
	}, c.winogradGradients && c.list.Mode == device.Summed && dy.C >= lanes && x.C >= leastSummedInputs
}

// summedGradient is the step of such a gradient, or nil.
func (c *compiler) summedGradient(o *device.ConvolutionWeights) step {
	g, ok := c.summedGeometry(o)
	if !ok {
		return nil
	}
	g.Winograd = !c.rewrites && transformable(o.Kernel, o.Conv) && kernel.SummedWinogradPays(g.Cin, g.Cout, g.Rows, g.Cols)
	spec := kernel.NewSummedSpec(g)
	c.scratch = max(c.scratch, spec.ScratchLen())
	if spec.Winograd {
		c.executed[c.origin(c.op)] = algorithm{winogradName, 2 * spec.Products()}
	}
	x, dy, w := c.layout(o.X), c.layout(o.DY), c.summed(o.W)
	return func(s *stream) { kernel.SummedGradient(w(s), dy.buffer(s), x.buffer(s), s.scratch, spec) }
}

// tiledGradient is the step of such a gradient, and of the bias's, by the tiles of a
// tiledConvolution, or nil.
func (c *compiler) tiledGradient(o *device.ConvolutionWeights) step {
	g, ok := c.summedGeometry(o)
	if !ok || !c.rewrites || o.W == device.NoParam || !transformable(o.Kernel, o.Conv) || !kernel.TiledGradientPays(g.Cin, g.Cout, g.Rows, g.Cols) {
		return nil
	}
	gradient := kernel.NewTiledGradient(kernel.NewSummedSpec(g))
	c.scratch = max(c.scratch, gradient.ScratchLen())
	c.executed[c.origin(c.op)] = algorithm{tiledName, 2 * gradient.Products() * int64(g.Cin*g.Cout)}
	x, dy, w, bias := c.layout(o.X), c.layout(o.DY), c.summed(o.W), c.summed(o.Bias)
	return func(s *stream) { gradient.Run(w(s), bias(s), dy.buffer(s), x.buffer(s), s.scratch) }
}

// summed finds a parameter's gradient in a summed list, nil for none.
func (c *compiler) summed(id device.ParamID) func(*stream) []float32 {
	if id == device.NoParam {
		return func(*stream) []float32 { return nil }
	}
	p := c.store.params[id]
	first, n := p.Offset, p.Len()
	return func(s *stream) []float32 { return s.gradient[first:][:n] }
}
