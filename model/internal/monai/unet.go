// Package monai is the 2D DiffusionModelUNet of MONAI (Pinaya et al. 2023, arXiv 2307.15208) as a family of
// package denoiser. Tensors have the names of its state_dict, and config.json has the arguments of its
// constructor. dploda.save_monai_base, in Python, writes such a folder.
package monai

import (
	"strings"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/internal/blocks"
)

// Layout implements denoiser.Config.
func (c Config) Layout() denoiser.Layout {
	return denoiser.Layout{
		Library: denoiser.MONAI, Class: Class, Height: c.height, Width: c.width, InChannels: c.in, OutChannels: blocks.Predicted(c.in, c.out),
		SideMultiple: 1 << (len(c.channels) - 1), ClassRows: c.classes, Levels: c.channels, Variance: c.out == 2*c.in, UnitRange: c.unitRange,
	}
}

// Forward implements denoiser.Config.
func (c Config) Forward(g *denoiser.Graph) device.Value {
	g.Rename = name
	u := blocks.UNet{
		Sample: device.Shape{C: c.in, H: c.height, W: c.width}, OutChannels: c.out,
		Groups: c.groups, Eps: c.eps, DownsamplePadding: 1,
	}
	for i, channels := range c.channels {
		attention := blocks.SelfAttention{HeadDim: c.headChannels[i], Groups: c.groups, Eps: c.eps, Combined: c.combined, NoOutput: !c.includeFC}
		level := blocks.Level{Channels: channels, Layers: c.layers[i], ResidualDown: c.residualResampling, ResidualUp: c.residualResampling}
		if c.attends[i] {
			level.Down, level.Up = attention.Forward, attention.Forward
		}
		u.Levels, u.Middle = append(u.Levels, level), attention.Forward // the middle has the last level's heads
	}
	return u.Forward(g, g.AddClass(c.time().Forward(g), c.classes))
}

// TimeTable implements denoiser.Config.
func (c Config) TimeTable(timesteps int) [][]float32 { return c.time().Table(timesteps) }

func (c Config) time() blocks.Time {
	return blocks.Time{Sinusoids: c.channels[0], Width: 4 * c.channels[0], CosinesFirst: true}
}

// Resized implements denoiser.Config.
func (c Config) Resized(height, width int) denoiser.Config {
	c.height, c.width = height, width
	return c
}

// WithClasses implements denoiser.Config.
func (c Config) WithClasses(rows int) denoiser.Config {
	c.classes = rows
	return c
}

// LayerNames are pairs: what diffusers and MONAI call the layers of residual and attention blocks.
var LayerNames = []string{
	".conv1", ".conv1.conv", ".conv2", ".conv2.conv",
	".group_norm", ".norm", ".to_qkv", ".attn.qkv", ".to_out.0", ".attn.out_proj", ".to_", ".attn.to_",
}

// name turns a module's place into its name.
func name(place string) string {
	if block, ok := strings.CutSuffix(place, ".downsamplers.0.conv"); ok {
		return block + ".downsampler.op.conv"
	}
	if block, ok := strings.CutSuffix(place, ".upsamplers.0.conv"); ok {
		return block + ".upsampler.postconv.conv"
	}
	return names.Replace(place)
}

var names = strings.NewReplacer(append([]string{
	"time_embedding.linear_1", "time_embed.0", "time_embedding.linear_2", "time_embed.2",
	"conv_in", "conv_in.conv", "conv_norm_out", "out.0", "conv_out", "out.2.conv",
	"mid_block.resnets.0", "middle_block.resnet_1", "mid_block.resnets.1", "middle_block.resnet_2", "mid_block.attentions.0", "middle_block.attention",
	"samplers.0", "sampler", ".conv_shortcut", ".skip_connection.conv",
}, LayerNames...)...)
