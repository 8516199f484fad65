package blocks

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/model/denoiser"
)

// SelfAttention is attention over the pixels, after a group norm and with a residual connection.
type SelfAttention struct {
	HeadDim  int // channels of a head; 0: one head over all channels
	Groups   int // 0: there is no norm
	Eps      float64
	Combined bool // one layer, to_qkv, gives queries, keys and values
	NoOutput bool // no layer follows the heads
}

// Forward is an Attention.
func (a SelfAttention) Forward(g *denoiser.Graph, place string, x device.Value) device.Value {
	h, n, heads := x, g.B.Shape(x).C, 1
	if a.HeadDim > 0 {
		heads = n / a.HeadDim
	}
	linear := func(layer string, out int) device.Value { return g.Linear(place+layer, denoiser.RoleAttention, h, out) }
	if a.Groups > 0 {
		h = g.GroupNorm(place+".group_norm", x, a.Groups, a.Eps, false)
	}
	if a.Combined {
		all := linear(".to_qkv", 3*n)
		h = g.B.Attention(g.B.Channels(all, 0, n), g.B.Channels(all, n, n), g.B.Channels(all, 2*n, n), heads)
	} else {
		h = g.B.Attention(linear(".to_q", n), linear(".to_k", n), linear(".to_v", n), heads)
	}
	if !a.NoOutput {
		h = linear(".to_out.0", n)
	}
	return g.B.Add(x, h)
}
