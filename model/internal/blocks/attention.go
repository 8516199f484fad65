package blocks

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/model/denoiser"
)

// SelfAttention is attention over the pixels, after a group norm and with a residual connection.
type SelfAttention struct {
	HeadDim int // channels of a head; 0: one head over all channels
	Groups  int
	Eps     float64
}

// Forward is an Attention.
func (a SelfAttention) Forward(g *denoiser.Graph, place string, x device.Value) device.Value {
	n, heads := g.B.Shape(x).C, 1
	if a.HeadDim > 0 {
		heads = n / a.HeadDim
	}
	h := g.GroupNorm(place+".group_norm", x, a.Groups, a.Eps, false)
	q := g.Linear(place+".to_q", denoiser.RoleAttention, h, n)
	k := g.Linear(place+".to_k", denoiser.RoleAttention, h, n)
	v := g.Linear(place+".to_v", denoiser.RoleAttention, h, n)
	h = g.Linear(place+".to_out.0", denoiser.RoleAttention, g.B.Attention(q, k, v, heads), n)
	return g.B.Add(x, h)
}
