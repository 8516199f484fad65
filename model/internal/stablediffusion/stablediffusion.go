// Package stablediffusion is diffusers' UNet2DConditionModel as Stable Diffusion 1.x and 2.x have it (Rombach et al. 2022,
// arXiv 2112.10752): DDPM's U-Net with transformers that attend to a prompt. It is a family of package denoiser.
package stablediffusion

import (
	"fmt"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/internal/blocks"
)

// Class is the network's name in diffusers.
const Class = "UNet2DConditionModel"

// Layout implements denoiser.Config. The network's one class is the empty prompt.
func (c Config) Layout() denoiser.Layout {
	return denoiser.Layout{
		Library: denoiser.Diffusers, Class: Class, Height: c.Height, Width: c.Width, InChannels: c.InChannels, OutChannels: c.OutChannels,
		SideMultiple: 1 << max(0, len(c.Channels)-1), ClassRows: c.prompts, Levels: c.Channels, PromptWidth: c.PromptWidth,
	}
}

// Forward implements denoiser.Config.
func (c Config) Forward(g *denoiser.Graph) device.Value {
	g.B.BorrowWeights()
	u := blocks.UNet{
		Sample: device.Shape{C: c.InChannels, H: c.Height, W: c.Width}, OutChannels: c.OutChannels,
		Groups: c.Groups, Eps: c.Eps, DownsamplePadding: c.DownsamplePadding, MiddleLacks: c.MiddleLacks,
	}
	prompt := g.Prompt(c.prompts, c.tokens, c.PromptWidth)
	for i, channels := range c.Channels {
		t := transformer{prompt: prompt, heads: c.Heads[i], depth: c.Depths[i], groups: c.Groups, linear: c.LinearProjection}
		level := blocks.Level{Channels: channels, Layers: c.Layers[i]}
		if c.Down[i] == attendingDown {
			level.Down = t.forward
		}
		if c.Up[len(c.Up)-1-i] == attendingUp {
			level.Up = t.forward
		}
		u.Levels, u.Middle = append(u.Levels, level), t.forward
	}
	return u.Forward(g, c.time().Forward(g))
}

// TimeTable implements denoiser.Config.
func (c Config) TimeTable(timesteps int) [][]float32 { return c.time().Table(timesteps) }

func (c Config) time() blocks.Time {
	t := blocks.Time{Sinusoids: c.Channels[0], Width: c.TimeWidth, FreqShift: c.FreqShift, CosinesFirst: c.CosinesFirst}
	if t.Width == 0 {
		t.Width = 4 * t.Sinusoids
	}
	return t
}

// Resized implements denoiser.Config.
func (c Config) Resized(height, width int) denoiser.Config {
	c.Height, c.Width = height, width
	return c
}

// WithClasses implements denoiser.Config: each row is a prompt's.
func (c Config) WithClasses(rows int) denoiser.Config {
	c.prompts = rows
	return c
}

// WithTokens implements denoiser.Prompted.
func (c Config) WithTokens(tokens int) denoiser.Config {
	c.tokens = tokens
	return c
}

// transformer is diffusers' Transformer2DModel. Its tokens stay pixels.
type transformer struct {
	prompt               device.Value
	heads, depth, groups int
	linear               bool // the first and the last layer are linear ones, not 1x1 convolutions
}

// Neither of these is in the config.
const groupNormEps, layerNormEps = 1e-6, 1e-5

func (t transformer) forward(g *denoiser.Graph, place string, x device.Value) device.Value {
	h := t.project(g, place+".proj_in", g.GroupNorm(place+".norm", x, t.groups, groupNormEps, false))
	for i := range t.depth {
		h = t.block(g, fmt.Sprintf("%s.transformer_blocks.%d", place, i), h)
	}
	return g.B.Add(x, t.project(g, place+".proj_out", h))
}

func (t transformer) project(g *denoiser.Graph, place string, x device.Value) device.Value {
	if t.linear {
		return g.Linear(place, denoiser.RoleLinear, x, g.B.Shape(x).C)
	}
	return g.Conv(place, x, g.B.Shape(x).C, 1, device.Pad(0))
}

// block is BasicTransformerBlock: attention to the pixels, attention to the prompt, and a gated feed-forward layer.
func (t transformer) block(g *denoiser.Graph, place string, x device.Value) device.Value {
	n := g.B.Shape(x).C
	norm := func(name string) device.Value {
		_, gamma, beta := g.Declare(denoiser.Module{Place: place + name, Role: denoiser.RoleNorm, In: n, Out: n, Kernel: 1})
		return g.B.ChannelNorm(x, gamma, beta, layerNormEps)
	}
	h := norm(".norm1")
	x = g.B.Add(x, t.attend(g, place+".attn1", h, h))
	x = g.B.Add(x, t.attend(g, place+".attn2", norm(".norm2"), t.prompt))
	h = g.B.GEGLU(g.Linear(place+".ff.net.0.proj", denoiser.RoleLinear, norm(".norm3"), 8*n))
	return g.B.Add(x, g.Linear(place+".ff.net.2", denoiser.RoleLinear, h, n))
}

func (t transformer) attend(g *denoiser.Graph, place string, x, to device.Value) device.Value {
	n := g.B.Shape(x).C
	project := func(name string, of device.Value) device.Value {
		return g.Layer(denoiser.Module{Place: place + name, Role: denoiser.RoleAttention, Out: n, NoBias: true}, of)
	}
	h := g.B.Attention(project(".to_q", x), project(".to_k", to), project(".to_v", to), t.heads)
	return g.Linear(place+".to_out.0", denoiser.RoleAttention, h, n)
}
