package cpu

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// A sequence is a vector, so it lies as [token][feature][16].

// tokenStep returns nil for an op that it does not know.
func (c *compiler) tokenStep(op device.Op) step {
	switch o := op.(type) {
	case *device.Patches:
		y, x := c.layout(o.Y), c.layout(o.X)
		return func(s *stream) {
			clear(y.buffer(s))
			eachPatch(s, y, x, o.Size, o.Skip, func(e kernel.Extent, token, pixels kernel.View) { kernel.Copy(e, token, pixels) })
		}
	case *device.PatchesBackward:
		dx, dy := c.layout(o.DX), c.layout(o.DY)
		return func(s *stream) {
			eachPatch(s, dy, dx, o.Size, o.Skip, func(e kernel.Extent, token, pixels kernel.View) { kernel.Copy(e, pixels, token) })
		}
	case *device.Dense:
		return c.linear(o)
	case *tokenwise:
		return c.tokenwise(o)
	case *covariance:
		return c.covariance(o)
	case *covarianceBackward:
		return c.covarianceBackward(o)
	case *device.LayerNorm:
		return c.layerNorm(o)
	case *device.LayerNormBackward:
		return c.layerNormBackward(o)
	case *device.GELU:
		y, x := c.layout(o.Y), c.layout(o.X)
		return func(s *stream) { kernel.GELU(x.extent(), y.view(s), x.view(s)) }
	case *device.GELUBackward:
		dx, dy, x := c.layout(o.DX), c.layout(o.DY), c.layout(o.X)
		return func(s *stream) { kernel.GELUBackward(x.extent(), dx.view(s), dy.view(s), x.view(s)) }
	case *device.Multiply:
		return c.multiply(o)
	case *device.SelfAttention:
		y, x, a := c.layout(o.Y), c.layout(o.X), c.selfAttention(o.Y, o.Tokens, o.Heads)
		return func(s *stream) { a.Forward(y.buffer(s), x.buffer(s), s.scratch, s.share) }
	case *device.SelfAttentionBackward:
		dx, dy, x, a := c.layout(o.DX), c.layout(o.DY), c.layout(o.X), c.selfAttention(o.Y, o.Tokens, o.Heads)
		return func(s *stream) { a.Backward(dx.buffer(s), dy.buffer(s), x.buffer(s), s.scratch, s.share) }
	case *device.MixTokens:
		return c.mixTokens(o)
	}
	return nil
}

func (c *compiler) layerNorm(o *device.LayerNorm) step {
	if o.Tokens > 0 {
		return c.allTokens(o, o.Tokens)
	}
	y, x, gamma, beta, n := c.layout(o.Y), c.layout(o.X), c.raw(o.Gamma), c.raw(o.Beta), c.channelNorm(o.X, o.Eps)
	return func(s *stream) { n(s).Forward(y.view(s), x.view(s), gamma.of(s), beta.of(s), s.scratch) }
}

func (c *compiler) layerNormBackward(o *device.LayerNormBackward) step {
	if o.Tokens > 0 {
		return c.allTokens(o, o.Tokens)
	}
	dx, dy, x, gamma, n := c.layout(o.DX), c.layout(o.DY), c.layout(o.X), c.raw(o.Gamma), c.channelNorm(o.X, o.Eps)
	return func(s *stream) {
		n(s).Backward(dx.view(s), dy.view(s), x.view(s), gamma.of(s), s.scratch, o.Accumulate)
	}
}

func (c *compiler) channelNorm(x device.Value, eps float32) func(*stream) kernel.ChannelNorm {
	n := kernel.ChannelNorm{Extent: c.layout(x).extent(), Eps: eps}
	c.scratch = max(c.scratch, n.ScratchLen())
	return func(s *stream) kernel.ChannelNorm {
		return kernel.ChannelNorm{Extent: n.Extent, Eps: eps, Share: s.share}
	}
}

// allTokens is the step of an op that takes its tokens as one group.
func (c *compiler) allTokens(op device.Op, tokens int) step {
	f := c.groupStep(op, func(v device.Value) window {
		l := c.layout(v)
		return func(g tokenGroup) []float32 { return l.buffer(g.stream) }
	})
	return func(s *stream) { f(tokenGroup{s, 0, tokens}) }
}

func (c *compiler) multiply(o *device.Multiply) step {
	z, x, y := c.layout(o.Z), c.layout(o.X), c.layout(o.Y)
	if z.size == z.Len()*lanes && x.size == z.size && y.size == z.size { // no halos, no gaps
		return func(s *stream) { kernel.Multiply(z.buffer(s), x.buffer(s), y.buffer(s)) }
	}
	return func(s *stream) {
		for i := range z.C * z.H {
			row := func(l *layout) []float32 { return l.interior(s)[i/l.H*l.plane+i%l.H*l.row:][:l.W*lanes] }
			kernel.Multiply(row(z), row(x), row(y))
		}
	}
}

// eachPatch visits the patches of an image with their tokens.
func eachPatch(s *stream, tokens, image *layout, size, skip int, f func(e kernel.Extent, token, pixels kernel.View)) {
	width := device.PatchWidth(image.C, size) * lanes
	rest := tokens.buffer(s)[skip*width:]
	for y := 0; y < image.H; y += size {
		for x := 0; x < image.W; x += size {
			token := kernel.View{Data: rest, Chan: size * size * lanes, Row: size * lanes}
			f(kernel.Extent{C: image.C, H: size, W: size}, token, image.viewFrom(s, y, x))
			rest = rest[width:]
		}
	}
}

func (c *compiler) selfAttention(y device.Value, tokens, heads int) *kernel.SelfAttention {
	width := c.layout(y).C / tokens / heads
	a := kernel.NewSelfAttention(tokens, heads, width, attentionScale(width))
	c.scratch = max(c.scratch, a.ScratchLen())
	return a
}

func (c *compiler) mixTokens(o *device.MixTokens) step {
	y, x, w := c.layout(o.Y), c.layout(o.X), c.raw(o.W)
	rows, tokens, token := y.C/o.Width, x.C/o.Width, kernel.Extent{C: o.Width, H: 1, W: 1}
	rowStep, tokenStep := tokens, 1
	if o.Transposed {
		rowStep, tokenStep = 1, rows
	}
	return func(s *stream) {
		for r := range rows {
			sum := y.slice(s, r*o.Width)
			if !o.Accumulate {
				kernel.Fill(token, sum, 0)
			}
			for t := range tokens {
				if weight := w.of(s)[r*rowStep+t*tokenStep]; weight != 0 {
					kernel.Axpy(token, sum, weight, x.slice(s, t*o.Width))
				}
			}
		}
	}
}
