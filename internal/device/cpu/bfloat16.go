package cpu

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// The functions here choose between float32 and bfloat16 for each convolution and product,
// by its shapes alone, and return it ready to run. So the bits of the bfloat16 kinds also depend
// on which ops do not come here: those of Winograd's algorithm, of chooseAttentions and of
// summedGradient.

// convolve writes or adds a direct convolution of x to dst.
type convolve func(s *stream, dst, x, bias []float32, add bool)

// multiply writes or adds a lane product of a and b to dst.
type multiply func(s *stream, dst, a, b []float32, add bool)

// direct compiles a direct convolution, whose weights have the order p.
func (c *compiler) direct(g kernel.ConvGeometry, p packing) convolve {
	pixels := g.Rows * g.Cols
	if c.bf16 == nil || !c.bf16.ConvPays(g.Cin, g.Cout, len(g.Taps), g.XPix/lanes, pixels) {
		spec, w := kernel.NewConvSpec(g), c.pack(p)
		return func(s *stream, dst, x, bias []float32, add bool) {
			part := spec.Part(s.share)
			kernel.Conv(dst, x, w.of(s), bias, &part, add)
		}
	}
	p.pairs = true
	conv, w := c.bf16.NewConv(g), c.pack(p)
	scratch := c.inPairs(conv.ScratchLen(), g.Cin*g.Cout*len(g.Taps), pixels)
	return func(s *stream, dst, x, bias []float32, add bool) { conv.Run(dst, x, w.of(s), bias, scratch(s), add) }
}

// amxPays tells whether AMX takes a 3x3 convolution from Winograd's algorithm. That is too
// inexact in bfloat16, and in float32 saves more than VDPBF16PS would.
func (a arithmetic) amxPays(x, y device.Shape) bool {
	return a.bf16 != nil && a.bf16.Tiles && a.bf16.ConvPays(x.C, y.C, 3*3, 1, y.H*y.W)
}

// product compiles a lane product, which its op runs so many times.
func (c *compiler) product(spec *kernel.ProductSpec, times int) multiply {
	if c.bf16 == nil || !c.bf16.ProductPays(spec) {
		return func(s *stream, dst, a, b []float32, add bool) {
			part := spec.Part(s.share)
			kernel.LaneProduct(dst, a, b, &part, add)
		}
	}
	product := c.bf16.NewProduct(spec)
	scratch := c.inPairs(product.ScratchLen(), len(spec.A)*len(spec.B)*times, spec.Rows&^1*spec.Cols)
	return func(s *stream, dst, a, b []float32, add bool) { product.Run(dst, a, b, scratch(s), add) }
}

// pairUse is what a list computes in bfloat16.
type pairUse struct {
	by      *kernel.Multiplier
	scratch int           // floats that the neediest op keeps pairs in
	flops   map[int]int64 // by origin, for one example
}

// inPairs notes each x pixels multiply-adds of the op in bfloat16, and reserves room for
// their pairs: at the end of the scratch, for a product's results may lie at its start.
func (c *compiler) inPairs(floats, each, pixels int) func(*stream) []float32 {
	if c.pairs.flops == nil {
		c.pairs.by, c.pairs.flops = c.bf16, map[int]int64{}
	}
	c.pairs.flops[c.origin(c.op)] += 2 * int64(each) * int64(pixels)
	c.pairs.scratch = max(c.pairs.scratch, floats)
	return func(s *stream) []float32 { return s.scratch[len(s.scratch)-floats:] }
}

// algorithm names how the ops in flops are computed.
func (u pairUse) algorithm() string {
	if u.by.Tiles {
		return "direct, bfloat16 tiles"
	}
	return "direct, bfloat16 pairs"
}

// Spared implements [device.Mixed].
func (e *executable) Spared() (flops int64) {
	for op, n := range e.pairs.flops {
		n = min(n, e.list.OpFLOPs(e.list.Ops[op])) // which leaves out the padding
		flops += n - n/int64(e.pairs.by.Speedup())
	}
	return flops
}
