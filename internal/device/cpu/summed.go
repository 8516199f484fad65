package cpu

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// leastSummedInputs: with fewer channels, as in a first layer, transposing takes longer than
// the products.
const leastSummedInputs = 5

// summedGradient is the step that sums the gradient of a convolution's weights over the
// examples as it multiplies; nil where the gradient of each lane is made first.
func (c *compiler) summedGradient(o *device.ConvolutionWeights) step {
	x, dy := c.layout(o.X), c.layout(o.DY)
	if !c.winogradGradients || c.list.Mode != device.Summed || dy.C < lanes || x.C < leastSummedInputs {
		return nil
	}
	taps, base := inputTaps(x, o.Kernel, o.Conv)
	spec := kernel.NewSummedSpec(kernel.SummedGeometry{
		Cin: x.C, Cout: dy.C, Taps: taps, Rows: dy.H, Cols: dy.W,
		XBase: base, XChan: x.plane, XRow: o.Conv.Stride * x.row, XPix: o.Conv.Stride * lanes,
		DYBase: dy.base, DYChan: dy.plane, DYRow: dy.row,
		Winograd: o.Kernel == [2]int{3, 3} && o.Conv.Stride == 1 && kernel.SummedWinogradPays(x.C, dy.C, dy.H, dy.W),
	})
	c.scratch = max(c.scratch, spec.ScratchLen())
	if spec.Winograd {
		c.winogradFLOPs[c.op] = 2 * spec.Products()
	}
	w := c.store.params[o.W]
	return func(s *stream) {
		kernel.SummedGradient(s.gradient[w.Offset:][:w.Len()], dy.buffer(s), x.buffer(s), s.scratch, spec)
	}
}
