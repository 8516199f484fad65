// Package unet is diffusers' UNet2DModel: the denoising network of DDPM (Ho et
// al. 2020, arXiv 2006.11239) and of ADM (Dhariwal and Nichol 2021, arXiv 2105.05233),
// as a family of package denoiser. Config, parameter names and folder layout are
// diffusers' own, so that a public checkpoint loads here and what dploda writes
// loads in Python.
package unet

import (
	"gorgonia.org/tensor"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/internal/blocks"
)

// Class is the network's name in diffusers.
const Class = "UNet2DModel"

// Base is a network with its weights.
type Base = denoiser.Base

// LoadBase reads a diffusers UNet2DModel folder, as denoiser.Load does.
func LoadBase(folder string) (*Base, error) { return denoiser.Load(folder, Parse) }

// FromDense returns the base of a config and its weights by name, as denoiser.FromDense does.
func FromDense(c denoiser.Config, weights map[string]*tensor.Dense) (*Base, error) {
	return denoiser.FromDense(c, weights)
}

// Parse is ParseConfig as a denoiser.Parser.
func Parse(content []byte) (denoiser.Config, []string, error) { return ParseConfig(content) }

// Layout implements denoiser.Config.
func (c Config) Layout() denoiser.Layout {
	return denoiser.Layout{
		Library: denoiser.Diffusers, Class: Class, Height: c.SampleHeight, Width: c.SampleWidth, InChannels: c.InChannels, OutChannels: blocks.Predicted(c.InChannels, c.OutChannels),
		SideMultiple: 1 << max(0, len(c.BlockOutChannels)-1), ClassRows: c.NumClassEmbeds, Levels: c.BlockOutChannels, Variance: c.OutChannels == 2*c.InChannels,
	}
}

// Forward implements denoiser.Config.
func (c Config) Forward(g *denoiser.Graph) device.Value {
	u := blocks.UNet{
		Sample: device.Shape{C: c.InChannels, H: c.SampleHeight, W: c.SampleWidth}, OutChannels: c.OutChannels,
		Groups: c.NormNumGroups, Eps: c.NormEps, ScaleShift: c.ScaleShift, DownsamplePadding: c.DownsamplePadding,
	}
	attention := blocks.SelfAttention{HeadDim: c.AttentionHeadDim, Groups: c.NormNumGroups, Eps: c.NormEps}
	for i, channels := range c.BlockOutChannels {
		down, up := c.DownBlockTypes[i], c.UpBlockTypes[len(c.UpBlockTypes)-1-i]
		level := blocks.Level{Channels: channels, Layers: c.LayersPerBlock, ResidualDown: down == resnetDown, ResidualUp: up == resnetUp}
		if down == attentionDown {
			level.Down, level.ResidualDown = attention.Forward, c.ResnetDownsample
		}
		if up == attentionUp {
			level.Up, level.ResidualUp = attention.Forward, c.ResnetUpsample
		}
		u.Levels = append(u.Levels, level)
	}
	if c.NoMiddleBlock {
		u.MiddleLacks = 2
	}
	if c.AddAttention {
		if c.AttnNormNumGroups > 0 || c.ScaleShift {
			attention.Groups = c.AttnNormNumGroups
		}
		u.Middle = attention.Forward
	}
	return u.Forward(g, g.AddClass(c.time().Forward(g), c.NumClassEmbeds))
}

// TimeTable implements denoiser.Config.
func (c Config) TimeTable(timesteps int) [][]float32 { return c.time().Table(timesteps) }

func (c Config) time() blocks.Time {
	return blocks.Time{Sinusoids: c.BlockOutChannels[0], Width: c.TimeDim(), FreqShift: c.FreqShift, CosinesFirst: c.FlipSinToCos}
}

// Resized implements denoiser.Config.
func (c Config) Resized(height, width int) denoiser.Config {
	c.SampleHeight, c.SampleWidth = height, width
	return c
}

// WithClasses implements denoiser.Config.
func (c Config) WithClasses(rows int) denoiser.Config {
	c.NumClassEmbeds = rows
	return c
}
