package autoencoder

import (
	"cmp"
	"fmt"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/internal/blocks"
)

// graph is a network while it is built. Its parameters have the names of its library.
type graph struct {
	*denoiser.Graph
	c Config
}

func newGraph(c Config) graph { return graph{&denoiser.Graph{B: device.NewBuilder()}, c} }

// diffusersEps is the epsilon of the group norms in diffusers' autoencoders.
const diffusersEps = 1e-6

// halving is the 3x3 convolution that halves both sides.
var halving = device.Conv{Stride: 2, Bottom: 1, Right: 1}

// encode takes an image in the network's own range to its latent, unscaled. That of KL has the
// logarithms of the variances in a second half of the channels.
func (g graph) encode(x device.Value) device.Value {
	switch g.c.Class {
	case Tiny:
		return g.encodeTiny(x)
	case MONAI:
		return g.encodeMONAI(x)
	}
	x = g.conv("encoder.conv_in", x, g.c.Channels[0])
	for i, out := range g.c.Channels {
		block := fmt.Sprintf("encoder.down_blocks.%d", i)
		for j := range g.c.LayersPerBlock {
			x = g.residual(fmt.Sprintf("%s.resnets.%d", block, j), x, out)
		}
		if i < len(g.c.Channels)-1 {
			x = g.Conv(block+".downsamplers.0.conv", x, out, 3, halving)
		}
	}
	x = g.activate("encoder.conv_norm_out", g.middle("encoder.mid_block", x))
	out, quantized := g.c.LatentChannels, g.c.channels()
	if g.c.Class == KL {
		out, quantized = 2*out, 2*quantized
	}
	x = g.conv("encoder.conv_out", x, out)
	if g.c.QuantConv {
		x = g.pointwise("quant_conv", x, quantized)
	}
	return x
}

// decode is the inverse of encode. The latent of VQ consists of its codebook's entries.
func (g graph) decode(z device.Value) device.Value {
	switch g.c.Class {
	case Tiny:
		return g.decodeTiny(z)
	case MONAI:
		return g.decodeMONAI(z)
	}
	if g.c.PostQuantConv {
		z = g.pointwise("post_quant_conv", z, g.c.LatentChannels)
	}
	last := len(g.c.Channels) - 1
	x := g.middle("decoder.mid_block", g.conv("decoder.conv_in", z, g.c.Channels[last]))
	for i := range g.c.Channels {
		block, out := fmt.Sprintf("decoder.up_blocks.%d", i), g.c.Channels[last-i]
		for j := range g.c.LayersPerBlock + 1 {
			x = g.residual(fmt.Sprintf("%s.resnets.%d", block, j), x, out)
		}
		if i < last {
			x = g.conv(block+".upsamplers.0.conv", g.B.Upsample2x(x), out)
		}
	}
	return g.conv("decoder.conv_out", g.activate("decoder.conv_norm_out", x), g.c.ImageChannels)
}

func (g graph) middle(name string, x device.Value) device.Value {
	n := g.B.Shape(x).C
	x = g.residual(name+".resnets.0", x, n)
	if g.c.Attention {
		x = blocks.SelfAttention{Groups: g.c.Groups, Eps: diffusersEps}.Forward(g.Graph, name+".attentions.0", x)
	}
	return g.residual(name+".resnets.1", x, n)
}

func (g graph) residual(name string, x device.Value, out int) device.Value {
	return blocks.Residual{Groups: g.c.Groups, Eps: cmp.Or(g.c.monai.eps, diffusersEps)}.Forward(g.Graph, name, x, device.NoValue, out)
}

// activate is the norm and SiLU before a last convolution.
func (g graph) activate(name string, x device.Value) device.Value {
	return g.GroupNorm(name, x, g.c.Groups, diffusersEps, true)
}

// sequence names the members of a torch.nn.Sequential, among which those without weights count.
func sequence(name string) (next func() string) {
	i := -1
	return func() string {
		i++
		return fmt.Sprintf("%s.%d", name, i)
	}
}

func (g graph) encodeTiny(x device.Value) device.Value {
	next, n := sequence("encoder.layers"), g.c.EncoderChannels[0]
	for i, count := range g.c.EncoderBlocks {
		if i == 0 {
			x = g.conv(next(), x, n)
		} else {
			x = g.unbiased(next(), x, device.Conv{Stride: 2, Top: 1, Left: 1, Bottom: 1, Right: 1})
		}
		for range count {
			x = g.block(next(), x)
		}
	}
	return g.conv(next(), x, g.c.LatentChannels)
}

func (g graph) decodeTiny(z device.Value) device.Value {
	const reach = 3 // of latents, softly
	next, n := sequence("decoder.layers"), g.c.DecoderChannels[0]
	x := g.B.ReLU(g.conv(next(), g.B.Scale(g.B.Tanh(g.B.Scale(z, 1.0/reach)), reach), n))
	next() // the ReLU
	for i, count := range g.c.DecoderBlocks {
		for range count {
			x = g.block(next(), x)
		}
		if i < len(g.c.DecoderBlocks)-1 {
			next() // the upsampling
			x = g.unbiased(next(), g.B.Upsample2x(x), device.Pad(1))
		}
	}
	return g.conv(next(), x, g.c.ImageChannels)
}

// block is diffusers' AutoencoderTinyBlock.
func (g graph) block(name string, x device.Value) device.Value {
	n := g.B.Shape(x).C
	h := g.B.ReLU(g.conv(name+".conv.0", x, n))
	h = g.B.ReLU(g.conv(name+".conv.2", h, n))
	return g.B.ReLU(g.B.Add(g.conv(name+".conv.4", h, n), x))
}

func (g graph) conv(name string, x device.Value, out int) device.Value {
	return g.Conv(name, x, out, 3, device.Pad(1))
}

func (g graph) pointwise(name string, x device.Value, out int) device.Value {
	return g.Conv(name, x, out, 1, device.Pad(0))
}

// unbiased is a 3x3 convolution that keeps the channels.
func (g graph) unbiased(name string, x device.Value, c device.Conv) device.Value {
	return g.Layer(denoiser.Module{Place: name, Role: denoiser.RoleConv, Out: g.B.Shape(x).C, Kernel: 3, Conv: c, NoBias: true}, x)
}

// codebookName is the tensor [codes, channels] of VQ's entries.
const codebookName = "quantize.embedding.weight"

// parameters lists a config's tensors, the encoder's first.
func (c Config) parameters() ([]device.Param, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	g := newGraph(c)
	g.encode(g.B.Input("image", device.Shape{C: c.ImageChannels, H: c.Factor(), W: c.Factor()}))
	g.decode(g.B.Input("latent", device.Shape{C: c.channels(), H: 1, W: 1}))
	if c.Class == VQ {
		g.B.Param(codebookName, false, c.Codes, c.CodeChannels)
	}
	list, err := g.B.Forward()
	if err != nil {
		return nil, err
	}
	return list.Params(), nil
}
