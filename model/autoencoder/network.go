package autoencoder

import (
	"fmt"

	"github.com/dploda/dploda/internal/device"
)

// graph is a network while it is built. Its parameters have diffusers' names.
type graph struct {
	b         *device.Builder
	c         Config
	trainable bool
}

// encode takes an image in the network's own range to its latent, unscaled. That of KL has the
// logarithms of the variances in a second half of the channels.
func (g graph) encode(x device.Value) device.Value {
	if g.c.Class == Tiny {
		return g.encodeTiny(x)
	}
	x = g.conv("encoder.conv_in", x, g.c.Channels[0])
	for i, out := range g.c.Channels {
		block := fmt.Sprintf("encoder.down_blocks.%d", i)
		for j := range g.c.LayersPerBlock {
			x = g.residual(fmt.Sprintf("%s.resnets.%d", block, j), x, out)
		}
		if i < len(g.c.Channels)-1 {
			x = g.convolution(block+".downsamplers.0.conv", x, out, 3, device.Conv{Stride: 2, Bottom: 1, Right: 1}, true)
		}
	}
	x = g.norm("encoder.conv_norm_out", g.middle("encoder.mid_block", x), true)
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
	if g.c.Class == Tiny {
		return g.decodeTiny(z)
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
			x = g.conv(block+".upsamplers.0.conv", g.b.Upsample2x(x), out)
		}
	}
	return g.conv("decoder.conv_out", g.norm("decoder.conv_norm_out", x, true), g.c.ImageChannels)
}

func (g graph) middle(name string, x device.Value) device.Value {
	n := g.b.Shape(x).C
	x = g.residual(name+".resnets.0", x, n)
	if g.c.Attention {
		x = g.attention(name+".attentions.0", x)
	}
	return g.residual(name+".resnets.1", x, n)
}

// residual is diffusers' ResnetBlock2D without a time embedding.
func (g graph) residual(name string, x device.Value, out int) device.Value {
	h := g.conv(name+".conv1", g.norm(name+".norm1", x, true), out)
	h = g.conv(name+".conv2", g.norm(name+".norm2", h, true), out)
	if g.b.Shape(x).C != out {
		x = g.pointwise(name+".conv_shortcut", x, out)
	}
	return g.b.Add(x, h)
}

// attention has one head.
func (g graph) attention(name string, x device.Value) device.Value {
	n := g.b.Shape(x).C
	linear := func(layer string, x device.Value) device.Value {
		return g.b.Linear(x, g.b.Param(name+layer+".weight", g.trainable, n, n), g.b.Param(name+layer+".bias", g.trainable, n))
	}
	h := g.norm(name+".group_norm", x, false)
	return g.b.Add(x, linear(".to_out.0", g.b.Attention(linear(".to_q", h), linear(".to_k", h), linear(".to_v", h), 1)))
}

func (g graph) norm(name string, x device.Value, silu bool) device.Value {
	const eps = 1e-6
	n := g.b.Shape(x).C
	return g.b.GroupNorm(x, g.b.Param(name+".weight", g.trainable, n), g.b.Param(name+".bias", g.trainable, n), g.c.Groups, eps, silu)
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
	for i, blocks := range g.c.EncoderBlocks {
		if i == 0 {
			x = g.conv(next(), x, n)
		} else {
			x = g.convolution(next(), x, n, 3, device.Conv{Stride: 2, Top: 1, Left: 1, Bottom: 1, Right: 1}, false)
		}
		for range blocks {
			x = g.block(next(), x)
		}
	}
	return g.conv(next(), x, g.c.LatentChannels)
}

func (g graph) decodeTiny(z device.Value) device.Value {
	const reach = 3 // of latents, softly
	next, n := sequence("decoder.layers"), g.c.DecoderChannels[0]
	x := g.b.ReLU(g.conv(next(), g.b.Scale(g.b.Tanh(g.b.Scale(z, 1.0/reach)), reach), n))
	next() // the ReLU
	for i, blocks := range g.c.DecoderBlocks {
		for range blocks {
			x = g.block(next(), x)
		}
		if i < len(g.c.DecoderBlocks)-1 {
			next() // the upsampling
			x = g.convolution(next(), g.b.Upsample2x(x), n, 3, device.Pad(1), false)
		}
	}
	return g.conv(next(), x, g.c.ImageChannels)
}

// block is diffusers' AutoencoderTinyBlock.
func (g graph) block(name string, x device.Value) device.Value {
	n := g.b.Shape(x).C
	h := g.b.ReLU(g.conv(name+".conv.0", x, n))
	h = g.b.ReLU(g.conv(name+".conv.2", h, n))
	return g.b.ReLU(g.b.Add(g.conv(name+".conv.4", h, n), x))
}

func (g graph) conv(name string, x device.Value, out int) device.Value {
	return g.convolution(name, x, out, 3, device.Pad(1), true)
}

func (g graph) pointwise(name string, x device.Value, out int) device.Value {
	return g.convolution(name, x, out, 1, device.Pad(0), true)
}

func (g graph) convolution(name string, x device.Value, out, kernel int, c device.Conv, biased bool) device.Value {
	w, bias := g.b.Param(name+".weight", g.trainable, out, g.b.Shape(x).C, kernel, kernel), device.NoParam
	if biased {
		bias = g.b.Param(name+".bias", g.trainable, out)
	}
	return g.b.Conv2D(x, w, bias, c)
}

// codebookName is the tensor [codes, channels] of VQ's entries.
const codebookName = "quantize.embedding.weight"

// parameters lists a config's tensors, the encoder's first.
func (c Config) parameters() ([]device.Param, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	g := graph{b: device.NewBuilder(), c: c}
	g.encode(g.b.Input("image", device.Shape{C: c.ImageChannels, H: c.Factor(), W: c.Factor()}))
	g.decode(g.b.Input("latent", device.Shape{C: c.channels(), H: 1, W: 1}))
	if c.Class == VQ {
		g.b.Param(codebookName, false, c.Codes, c.CodeChannels)
	}
	list, err := g.b.Forward()
	if err != nil {
		return nil, err
	}
	return list.Params(), nil
}
