package blocks

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/model/denoiser"
)

// Residual is diffusers' ResnetBlock2D: x + conv(silu(norm(conv(silu(norm(x))) + proj(temb)))), with a 1x1
// convolution on x where the channels change.
type Residual struct {
	Groups int
	Eps    float64
	// ScaleShift lets the projection scale and shift the second norm's result, in place of adding to
	// its input (Dhariwal and Nichol 2021, arXiv 2105.05233, section 3.1).
	ScaleShift bool
	// Resample, unless nil, changes the size of both branches before the first convolution.
	Resample func(x device.Value) device.Value
}

// Forward records the block. The vector temb has passed SiLU; it is NoValue in a network without time.
func (r Residual) Forward(g *denoiser.Graph, place string, x, temb device.Value, out int) device.Value {
	h := g.GroupNorm(place+".norm1", x, r.Groups, r.Eps, true)
	if r.Resample != nil {
		x, h = r.Resample(x), r.Resample(h)
	}
	h = g.Conv(place+".conv1", h, out, 3, device.Pad(1))
	h = g.Conv(place+".conv2", r.activate(g, place, h, temb), out, 3, device.Pad(1))
	if g.B.Shape(x).C != out {
		x = g.Conv(place+".conv_shortcut", x, out, 1, device.Pad(0))
	}
	return g.B.Add(x, h)
}

// activate is what lies between the two convolutions.
func (r Residual) activate(g *denoiser.Graph, place string, h, temb device.Value) device.Value {
	n := g.B.Shape(h).C
	project := func(width int) device.Value {
		return g.Linear(place+".time_emb_proj", denoiser.RoleTime, g.Condition(temb), width)
	}
	if r.ScaleShift {
		both := project(2 * n)
		h = g.GroupNorm(place+".norm2", h, r.Groups, r.Eps, false)
		return g.B.SiLU(g.B.ScaleShift(h, g.B.Channels(both, 0, n), g.B.Channels(both, n, n)))
	}
	if temb != device.NoValue {
		h = g.B.AddChannels(h, project(n))
	}
	return g.GroupNorm(place+".norm2", h, r.Groups, r.Eps, true)
}
