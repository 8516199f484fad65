package cpu

import "github.com/dploda/dploda/internal/device"

// Split implements [device.Splitter].
func (s *stream) Split(threads func() int) { s.threads = threads }

// leastShare is the pixels, of all channels that an op reads and writes, that are worth another thread.
const leastShare = 1536

// splittable reports whether the step of an op computes no more than its stream's share. Shares
// write different results, each by the operations of the whole op.
func (c *compiler) splittable(op device.Op) bool {
	switch o := op.(type) {
	case *tiledConvolution, *tokenwise, *device.Convolution, *device.GroupNorm, *device.Dense, *device.SelfAttention, *device.SelfAttentionBackward,
		*device.GEGLU, *device.GEGLUBackward:
		return true
	case *device.LayerNorm:
		return o.Tokens == 0
	case *device.LayerNormBackward:
		return o.Tokens == 0
	case *device.Attention:
		return c.byExample[o.P].Blocked
	case *device.AttentionBackward:
		return c.byExample[o.P].Blocked
	case *device.GroupNormBackward:
		return c.list.Mode != device.Summed
	case *device.ConvolutionData:
		if c.list.isLinear(o.W, o.Kernel, o.Conv) {
			return true
		}
		return o.Conv.Stride <= min(o.Kernel[0], o.Kernel[1]) // or DX is cleared first
	case *device.ConvolutionWeights:
		return c.list.Mode == device.PerExample && o.Bias == device.NoParam
	}
	return false
}

// split lets the step of an op run on the threads that its stream may use.
func (c *compiler) split(op device.Op, f step) step {
	pixels := 0
	for _, v := range append(op.Reads(), op.Writes()...) {
		if v != device.NoValue {
			pixels += c.layout(v).Len()
		}
	}
	most := pixels / leastShare
	if most < 2 || !c.splittable(op) {
		return f
	}
	return func(s *stream) {
		if n := min(most, s.threads()); n > 1 {
			s.inShares(n, f)
			return
		}
		f(s)
	}
}
