package cpu

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// transformerStep returns nil for an op that it does not know.
func (c *compiler) transformerStep(op device.Op) step {
	switch o := op.(type) {
	case *device.ChannelNorm:
		y, x, gamma, beta, n := c.layout(o.Y), c.layout(o.X), c.raw(o.Gamma), c.raw(o.Beta), c.channelNorm(o.X, o.Eps)
		return func(s *stream) { n(s).Forward(y.view(s), x.view(s), gamma.of(s), beta.of(s), s.scratch) }
	case *device.ChannelNormBackward:
		dx, dy, x, gamma, n := c.layout(o.DX), c.layout(o.DY), c.layout(o.X), c.raw(o.Gamma), c.channelNorm(o.X, o.Eps)
		return func(s *stream) {
			n(s).Backward(dx.view(s), dy.view(s), x.view(s), gamma.of(s), s.scratch, o.Accumulate)
		}
	case *device.GEGLU:
		y, x := c.layout(o.Y), c.layout(o.X)
		return func(s *stream) { kernel.GEGLU(y.extent(), y.view(s), x.view(s), s.share) }
	case *device.GEGLUBackward:
		dx, dy, x := c.layout(o.DX), c.layout(o.DY), c.layout(o.X)
		return func(s *stream) { kernel.GEGLUBackward(dy.extent(), dx.view(s), dy.view(s), x.view(s), s.share) }
	case *device.Sequence:
		return c.sequence(o)
	}
	return nil
}

func (c *compiler) channelNorm(x device.Value, eps float32) func(*stream) kernel.ChannelNorm {
	n := kernel.ChannelNorm{Extent: c.layout(x).extent(), Eps: eps}
	c.scratch = max(c.scratch, n.ScratchLen())
	return func(s *stream) kernel.ChannelNorm {
		return kernel.ChannelNorm{Extent: n.Extent, Eps: eps, Share: s.share}
	}
}

func (c *compiler) sequence(o *device.Sequence) step {
	y, table := c.layout(o.Y), c.raw(o.Table)
	return func(s *stream) {
		t, rows := table.of(s), &s.indexes[o.Row]
		for token := range y.W {
			for i := range y.C {
				v := y.interior(s)[i*y.plane+token*lanes:][:lanes]
				for l := range v {
					v[l] = t[(rows[l]*y.W+token)*y.C+i]
				}
			}
		}
	}
}
