package autoencoder

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/nn/diffusers"
	"github.com/dploda/dploda/model/internal/blocks"
	"github.com/dploda/dploda/model/internal/monai"
)

// monaiConfig is what only MONAI's AutoencoderKL has. Its config.json holds the arguments of its constructor.
type monaiConfig struct {
	layers                       []int // of each level, from the finest
	attends                      []bool
	encoderMiddle, decoderMiddle bool
	includeFC, combined          bool
	eps                          float64
	unitRange                    bool // images go from 0 to 1
}

func (c *Config) monaiFields() map[string]any {
	m := &c.monai
	return map[string]any{
		"channels": &c.Channels, "norm_num_groups": &c.Groups, "norm_eps": &m.eps, "num_res_blocks": &m.layers, "attention_levels": &m.attends,
		"with_encoder_nonlocal_attn": &m.encoderMiddle, "with_decoder_nonlocal_attn": &m.decoderMiddle,
		"include_fc": &m.includeFC, "use_combined_linear": &m.combined, "unit_range": &m.unitRange,
	}
}

func (c Config) checkMONAI() error {
	m := c.monai
	err := errors.Join(
		diffusers.Within("the length of channels", 1, maxLevels, len(c.Channels)), diffusers.Within("channels", 1, maxChannels, c.Channels...),
		diffusers.Within("num_res_blocks", 1, maxLayers, m.layers...), diffusers.Within("norm_num_groups", 1, maxChannels, c.Groups),
	)
	switch {
	case err != nil:
		return err
	case len(m.layers) != len(c.Channels) || len(m.attends) != len(c.Channels):
		return fmt.Errorf("num_res_blocks and attention_levels must have %d entries, as channels has", len(c.Channels))
	case !(m.eps > 0 && m.eps < 1):
		return fmt.Errorf("norm_eps is %g; it must lie between 0 and 1", m.eps)
	case slices.ContainsFunc(c.Channels, func(n int) bool { return n%c.Groups != 0 }):
		return fmt.Errorf("norm_num_groups is %d, which does not divide all of channels", c.Groups)
	}
	return nil
}

var monaiNames = strings.NewReplacer(append([]string{".conv_shortcut", ".nin_shortcut.conv"}, monai.LayerNames...)...)

// monaiHalf is MONAI's encoder or decoder: a list of blocks, each named by its number.
type monaiHalf struct {
	graph
	next func() string
}

func (g graph) monaiHalf(name string) monaiHalf {
	g.Rename = monaiNames.Replace
	return monaiHalf{g, sequence(name + ".blocks")}
}

// encodeMONAI gives the posterior's mean.
func (g graph) encodeMONAI(x device.Value) device.Value {
	h, c := g.monaiHalf("encoder"), g.c
	x = g.conv(h.next()+".conv", x, c.Channels[0])
	for i := range c.Channels {
		if x = h.level(x, i); i < len(c.Channels)-1 {
			x = g.Conv(h.next()+".conv.conv", x, c.Channels[i], 3, halving)
		}
	}
	if c.monai.encoderMiddle {
		x = h.middle(x)
	}
	x = h.end(x, c.LatentChannels)
	g.pointwise("quant_conv_log_sigma.conv", x, c.LatentChannels) // never computed, but a part of the files
	return g.pointwise("quant_conv_mu.conv", x, c.LatentChannels)
}

func (g graph) decodeMONAI(z device.Value) device.Value {
	h, c := g.monaiHalf("decoder"), g.c
	x := g.conv(h.next()+".conv", g.pointwise("post_quant_conv.conv", z, c.LatentChannels), c.Channels[len(c.Channels)-1])
	if c.monai.decoderMiddle {
		x = h.middle(x)
	}
	for i, channels := range slices.Backward(c.Channels) {
		if x = h.level(x, i); i > 0 {
			x = g.conv(h.next()+".postconv.conv", g.B.Upsample2x(x), channels)
		}
	}
	return h.end(x, c.ImageChannels)
}

func (h monaiHalf) level(x device.Value, i int) device.Value {
	for range h.c.monai.layers[i] {
		if x = h.residual(h.next(), x, h.c.Channels[i]); h.c.monai.attends[i] {
			x = h.attention(x)
		}
	}
	return x
}

func (h monaiHalf) middle(x device.Value) device.Value {
	n := h.B.Shape(x).C
	x = h.attention(h.residual(h.next(), x, n))
	return h.residual(h.next(), x, n)
}

func (h monaiHalf) attention(x device.Value) device.Value {
	m := h.c.monai
	return blocks.SelfAttention{Groups: h.c.Groups, Eps: m.eps, Combined: m.combined, NoOutput: !m.includeFC}.Forward(h.Graph, h.next(), x)
}

// end has no SiLU, unlike diffusers'.
func (h monaiHalf) end(x device.Value, out int) device.Value {
	x = h.GroupNorm(h.next(), x, h.c.Groups, h.c.monai.eps, false)
	return h.conv(h.next()+".conv", x, out)
}
