package vit

import (
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/device"
)

// A Network is a model in one op list.
type Network struct {
	// These hold for the following calls of Features.
	Damping Damping
	Int8    bool // see Dense

	model  *Model
	b      *device.Builder
	ids    map[string]device.ParamID
	values map[string][]float32
	row    device.Index   // of the offsets, which have one
	normed []device.Value // the tokens of each layer, in the last call of Features
}

// Damping is the fraction of the gradient that each residual branch drops. What takes the skip connections instead is less
// noisy, and less particular to this network (Wu et al. 2020, arXiv 2002.05990, the skip gradient method).
type Damping struct {
	Attention float32 `json:"attention"`
	MLP       float32 `json:"mlp"`
}

// prefix begins the names of parameters and inputs.
const prefix = "vit."

// On begins the model's part of an op list. Its parameters are frozen, and declared as they are needed.
func (m *Model) On(b *device.Builder) *Network {
	return &Network{Int8: m.Int8, model: m, b: b, ids: map[string]device.ParamID{}, values: map[string][]float32{}, row: b.Index(prefix+"row", 1)}
}

// SetParams gives the model's parameters to the compiled list.
func (n *Network) SetParams(e device.Executable) error {
	for name, values := range n.values {
		if err := e.SetParam(name, values); err != nil {
			return err
		}
	}
	return nil
}

// Check says why Features refuses images of a shape, or these layers, if it does.
func (m *Model) Check(image device.Shape, layers []int) error {
	switch {
	case image.C != 1 && image.C != colours:
		return fmt.Errorf("the encoder takes images of 1 or %d channels, not %d", colours, image.C)
	case min(image.H, image.W) < 1 || image.H%m.Patch != 0 || image.W%m.Patch != 0:
		return fmt.Errorf("the encoder takes images whose sides are multiples of %d pixels, not %dx%d", m.Patch, image.W, image.H)
	case len(layers) == 0 || !slices.IsSorted(layers) || len(slices.Compact(slices.Clone(layers))) < len(layers) ||
		layers[0] < 0 || layers[len(layers)-1] > m.Layers:
		return fmt.Errorf("the encoder's layers must ascend within 0 to %d, which %v do not", m.Layers, layers)
	}
	return nil
}

// Features appends the ops from an image in [-1, 1] to a vector of (len(layers)+1)·Width features:
// for each layer the mean of its patch tokens, and then the class token of the last, all after a layer
// norm without parameters. Layer 0 is the embedding; those after the last are not computed.
func (n *Network) Features(image device.Value, layers []int) (device.Value, error) {
	m, b, s := n.model, n.b, n.b.Shape(image)
	if err := m.Check(s, layers); err != nil {
		return device.NoValue, err
	}
	rows, cols, leading := s.H/m.Patch, s.W/m.Patch, len(m.leading)/m.Width
	tokens, grid := leading+rows*cols, fmt.Sprintf("%dx%d", rows, cols)
	mean := slices.Concat(make([]float32, leading), slices.Repeat([]float32{1 / float32(rows*cols)}, rows*cols))
	meanAndClass := slices.Concat(mean, []float32{1}, make([]float32, tokens-1))

	x := b.Dense(
		b.Patches(image, m.Patch, leading),
		n.param(fmt.Sprint("patches.", s.C), m.patchWeights(s.C), m.Width, device.PatchWidth(s.C, m.Patch)), device.NoParam,
		b.Embedding(n.param("offsets."+grid, m.offsets(rows, cols), 1, tokens*m.Width), n.row),
	)
	var pooled []device.Value
	normed := n.norm(x)
	n.normed = []device.Value{normed}
	for i := range layers[len(layers)-1] {
		if slices.Contains(layers, i) {
			pooled = append(pooled, b.MixTokens(normed, n.param("mean."+grid, mean, 1, tokens)))
		}
		x = n.block(i, x, normed)
		normed = n.norm(x)
		n.normed = append(n.normed, normed)
	}
	features := b.MixTokens(normed, n.param("last."+grid, meanAndClass, 2, tokens))
	for _, earlier := range slices.Backward(pooled) {
		features = b.Concat(earlier, features)
	}
	return features, nil
}

// PatchTokens returns the patch tokens that the last call of Features computed for a layer, after the layer norm.
func (n *Network) PatchTokens(layer int) device.Value {
	tokens, leading := n.b.Shape(n.normed[layer]).C/n.model.Width, len(n.model.leading)/n.model.Width
	selection := make([]float32, (tokens-leading)*tokens)
	for i := range tokens - leading {
		selection[i*tokens+leading+i] = 1
	}
	return n.b.MixTokens(n.normed[layer], n.param(fmt.Sprint("selection.", tokens), selection, tokens-leading, tokens))
}

// Dense is a linear layer on the network's tokens, in the arithmetic of its blocks.
func (n *Network) Dense(x device.Value, w, bias device.ParamID, addend device.Value) device.Value {
	if n.Int8 {
		return n.b.Int8Dense(x, w, bias, addend)
	}
	return n.b.Dense(x, w, bias, addend)
}

func (n *Network) norm(x device.Value) device.Value {
	return n.b.LayerNorm(x, n.model.Width, n.model.config.Eps)
}

// block appends block i to x, whose norm is there already.
func (n *Network) block(i int, x, normed device.Value) device.Value {
	m, b, w := n.model, n.b, n.model.blocks[i]
	dense := func(name string, l linear, x, addend device.Value) device.Value {
		name = fmt.Sprintf("%d.%s", i, name)
		return n.Dense(x, n.param(name+".weight", l.w, l.out(), l.in()), n.param(name+".bias", l.bias, l.out()), addend)
	}
	attended := b.SelfAttention(dense("qkv", w.qkv, normed, device.NoValue), m.Width, m.config.Heads)
	x = dense("projection", w.projection, b.ScaleGradient(attended, 1-n.Damping.Attention), x)
	normed = b.ScaleGradient(n.norm(x), 1-n.Damping.MLP)
	hidden := dense("up", w.up, normed, device.NoValue)
	if m.config.SwiGLU {
		return dense("down", w.down, b.Multiply(b.SiLU(dense("gate", w.gate, normed, device.NoValue)), hidden), x)
	}
	return dense("down", w.down, b.GELU(hidden), x)
}

// param declares a parameter the first time that it is named.
func (n *Network) param(name string, values []float32, dims ...int) device.ParamID {
	name = prefix + name
	if _, ok := n.ids[name]; !ok {
		n.ids[name], n.values[name] = n.b.Param(name, false, dims...), values
	}
	return n.ids[name]
}
