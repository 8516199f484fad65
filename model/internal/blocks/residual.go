package blocks

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/model/denoiser"
)

// residual is diffusers' ResnetBlock2D with the default time embedding:
// x + conv(silu(norm(conv(silu(norm(x))) + proj(silu(temb))))), with a 1x1
// convolution on x where the channels change.
func (p pass) residual(place string, x device.Value, out int) device.Value {
	g := p.g
	h := g.GroupNorm(place+".norm1", x, p.Groups, p.Eps, true)
	h = g.Conv(place+".conv1", h, out, 3, device.Pad(1))
	h = g.B.AddChannels(h, g.Linear(place+".time_emb_proj", denoiser.RoleTime, g.Condition(p.temb), out))
	h = g.GroupNorm(place+".norm2", h, p.Groups, p.Eps, true)
	h = g.Conv(place+".conv2", h, out, 3, device.Pad(1))
	if g.B.Shape(x).C != out {
		x = g.Conv(place+".conv_shortcut", x, out, 1, device.Pad(0))
	}
	return g.B.Add(x, h)
}
