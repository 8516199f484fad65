package cpu

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// leastSummedInputs: with fewer channels, as in a first layer, transposing takes longer than
// the products.
const leastSummedInputs = 5

// summable reports whether the gradient of a convolution's weights can be summed over the examples
// as it is multiplied, and need not be made for each lane first.
func summable(l *device.OpList, o *device.ConvolutionWeights) bool {
	return l.Mode == device.Summed && o.W != device.NoParam && l.Shapes[o.DY].C >= lanes && l.Shapes[o.X].C >= leastSummedInputs
}

// summedGradient is the step of such a gradient, or nil.
func (c *compiler) summedGradient(o *device.ConvolutionWeights) step {
	if !summable(&c.list.OpList, o) {
		return nil
	}
	x, dy := c.layout(o.X), c.layout(o.DY)
	taps, base := inputTaps(x, o.Kernel, o.Conv)
	spec := kernel.NewSummedSpec(kernel.SummedGeometry{
		Cin: x.C, Cout: dy.C, Taps: taps, Rows: dy.H, Cols: dy.W,
		XBase: base, XChan: x.plane, XRow: o.Conv.Stride * x.row, XPix: o.Conv.Stride * lanes,
		DYBase: dy.base, DYChan: dy.plane, DYRow: dy.row,
	})
	c.scratch = max(c.scratch, spec.ScratchLen())
	w := c.summed(o.W)
	return func(s *stream) { kernel.SummedGradient(w(s), dy.buffer(s), x.buffer(s), s.scratch, spec) }
}

// tiledGradient is the op of a [kernel.TiledGradient].
type tiledGradient struct{ device.ConvolutionWeights }

func (o *tiledGradient) input() tiledInput { return tiledInput{o.X, o.Conv} }

// tileGradients makes tiledGradients of the ops that are faster so.
func (r *rewriting) tileGradients() {
	for _, o := range opsOf[*device.ConvolutionWeights](r.Ops) {
		x, dy := r.Shapes[o.X], r.Shapes[o.DY]
		if summable(&r.OpList, o) && transformable(o.Kernel, o.Conv) && kernel.TiledGradientPays(x.C, dy.C, dy.H, dy.W) {
			r.replace(o, &tiledGradient{*o})
		}
	}
}

func (c *compiler) tiledGradient(o *tiledGradient) step {
	x, dy, w, bias := c.layout(o.X), c.layout(o.DY), c.summed(o.W), c.summed(o.Bias)
	gradient := kernel.NewTiledGradient(x.C, dy.C, dy.H, dy.W)
	c.scratch = max(c.scratch, gradient.ScratchLen())
	return func(s *stream) { gradient.Run(w(s), bias(s), dy.view(s), o.input().in(s, x), s.scratch) }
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
