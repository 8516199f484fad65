// Package blocks has what the families of U-Nets have in common: the way down and up with its skips,
// residual blocks, self-attention and the embedding of time. Modules have the places of diffusers.
package blocks

import (
	"fmt"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/model/denoiser"
)

// UNet is the network of DDPM (Ho et al. 2020, arXiv 2006.11239), with what follows each residual block left to the family.
type UNet struct {
	Sample      device.Shape
	OutChannels int
	Levels      []Level   // from the finest
	Middle      Attention // between the two residual blocks of the coarsest level; nil: nothing
	MiddleLacks int       // so many of those two, from the last; the small editions of Stable Diffusion lack both
	Groups      int       // of the group norms
	Eps         float64
	ScaleShift  bool // see Residual
	// DownsamplePadding 1 pads every side by one before a stride-2 convolution, 0 only the bottom and the right.
	DownsamplePadding int
}

// Level is one resolution of a UNet.
type Level struct {
	Channels int
	Layers   int       // residual blocks on the way down; one more on the way up
	Down, Up Attention // after each residual block of that way; nil: nothing
	// ResidualDown halves the sides after this level with a residual block, and ResidualUp doubles them so; else a convolution does.
	ResidualDown, ResidualUp bool
}

// Limits keep a hostile or mistyped config from asking for absurd memory.
const (
	MaxLevels   = 12
	MaxSide     = 1 << 13
	MaxChannels = 1 << 14
	MaxLayers   = 64
)

// Predicted is how many of a network's output channels are its prediction. One with twice as many as it takes has
// learned a variance (Nichol and Dhariwal 2021, arXiv 2102.09672), which neither our loss nor our samplers use.
func Predicted(in, out int) int {
	if out == 2*in {
		return in
	}
	return out
}

// Attention is a block that keeps the shape of x. The places of its modules begin with place.
type Attention func(g *denoiser.Graph, place string, x device.Value) device.Value

// pass is a UNet while it is recorded.
type pass struct {
	*UNet
	g    *denoiser.Graph
	temb device.Value // SiLU of the embedding, with which every residual block begins
}

// Forward records the network from InputSample on. The vector embedding conditions every residual block.
func (u *UNet) Forward(g *denoiser.Graph, embedding device.Value) device.Value {
	p := pass{u, g, g.B.SiLU(embedding)}
	x := g.Conv("conv_in", g.B.Input(denoiser.InputSample, u.Sample), u.Levels[0].Channels, 3, device.Pad(1))
	x, skips := p.down(x)
	x = p.up(p.middle(x), skips)
	x = g.GroupNorm("conv_norm_out", x, u.Groups, u.Eps, true)
	x = g.Conv("conv_out", x, u.OutChannels, 3, device.Pad(1))
	if n := Predicted(u.Sample.C, u.OutChannels); n < u.OutChannels {
		return g.B.Channels(x, 0, n)
	}
	return x
}

// down builds the way from the finest to the coarsest level. The skips are
// what the way up concatenates, the last one first.
func (p pass) down(x device.Value) (y device.Value, skips []device.Value) {
	skips = []device.Value{x}
	for i, level := range p.Levels {
		block := fmt.Sprintf("down_blocks.%d", i)
		for j := range level.Layers {
			x = p.layer(block, j, x, level.Channels, level.Down)
			skips = append(skips, x)
		}
		if i < len(p.Levels)-1 {
			x = p.downsample(block+".downsamplers.0", x, level)
			skips = append(skips, x)
		}
	}
	return x, skips
}

func (p pass) middle(x device.Value) device.Value {
	n := p.g.B.Shape(x).C
	switch p.MiddleLacks {
	case 2:
		return x
	case 1:
		return p.layer("mid_block", 0, x, n, nil)
	}
	return p.layer("mid_block", 1, p.layer("mid_block", 0, x, n, p.Middle), n, nil)
}

func (p pass) up(x device.Value, skips []device.Value) device.Value {
	for i := range p.Levels {
		block, level := fmt.Sprintf("up_blocks.%d", i), p.Levels[len(p.Levels)-1-i]
		for j := range level.Layers + 1 {
			last := len(skips) - 1
			x = p.layer(block, j, p.g.B.Concat(x, skips[last]), level.Channels, level.Up)
			skips = skips[:last]
		}
		if i < len(p.Levels)-1 {
			x = p.upsample(block+".upsamplers.0", x, level)
		}
	}
	return x
}

// layer is the j-th residual block of a block, and its attention.
func (p pass) layer(block string, j int, x device.Value, out int, attention Attention) device.Value {
	x = p.residual(fmt.Sprintf("%s.resnets.%d", block, j), x, out, nil)
	if attention == nil {
		return x
	}
	return attention(p.g, fmt.Sprintf("%s.attentions.%d", block, j), x)
}

func (p pass) residual(place string, x device.Value, out int, resample func(device.Value) device.Value) device.Value {
	return Residual{Groups: p.Groups, Eps: p.Eps, ScaleShift: p.ScaleShift, Resample: resample}.Forward(p.g, place, x, p.temb, out)
}

func (p pass) downsample(place string, x device.Value, level Level) device.Value {
	if level.ResidualDown {
		return p.residual(place, x, level.Channels, p.g.B.AvgPool2)
	}
	c := device.Conv{Stride: 2, Top: p.DownsamplePadding, Left: p.DownsamplePadding, Bottom: 1, Right: 1}
	return p.g.Conv(place+".conv", x, level.Channels, 3, c)
}

func (p pass) upsample(place string, x device.Value, level Level) device.Value {
	if level.ResidualUp {
		return p.residual(place, x, level.Channels, p.g.B.Upsample2x)
	}
	return p.g.Conv(place+".conv", p.g.B.Upsample2x(x), level.Channels, 3, device.Pad(1))
}
