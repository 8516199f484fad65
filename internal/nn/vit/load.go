// Package vit is a frozen vision transformer of the DINOv2 family (Oquab et al. 2023, arXiv
// 2304.07193) as ops of a device: features of an image, and by the device's reverse mode their
// gradient to its pixels.
package vit

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/encoder"
)

// The encoder that is known to work: its pinned name on the hub, and its Hash.
const (
	Default     = "hf:facebook/dinov2-small@ed25f3a31f01632728cabb09d1542f84ab7b0056#sha256=ae1e99fcefd534ed"
	DefaultHash = "ae1e99fcefd534ed978cdeb8326f08030c96e28b7a81ffcbc98a857c84d14be1"
)

// colours are the channels that the weights take.
const colours = 3

// Model is a loaded transformer. It is read-only.
type Model struct {
	Hash   string // SHA-256 of the weights' file, as the hub shows it
	Layers int
	Width  int // features of a token
	Patch  int // pixels of a patch's side
	// Int8 is the first value of Network.Int8.
	Int8 bool

	config    config
	embedding linear    // of a patch [colour][row][column] in [-1, 1]
	leading   []float32 // the class token with its position, then the registers
	positions []float32 // [row][column][feature] of a square of patches
	side      int       // of that square
	blocks    []block
}

// block has the parameters of its norms folded into the layers after them, and its layer scales into
// those before them.
type block struct {
	qkv, projection linear
	up, gate, down  linear // gate only with SwiGLU
}

// linear is w·x + bias, with w [out][in].
type linear struct{ w, bias []float32 }

func (l linear) out() int { return len(l.bias) }
func (l linear) in() int  { return len(l.w) / l.out() }

// rows are the outputs [from, to).
func (l linear) rows(from, to int) linear {
	return linear{l.w[from*l.in() : to*l.in()], l.bias[from:to]}
}

// after changes l into l(scale·x + shift).
func (l linear) after(scale, shift []float32) linear {
	for o := range l.bias {
		row, sum := l.rows(o, o+1).w, float64(l.bias[o])
		for i, w := range row {
			sum += float64(w) * float64(shift[i]) // exact, so that fusing changes no bit
			row[i] = w * scale[i]
		}
		l.bias[o] = float32(sum)
	}
	return l
}

// before changes l into scale·l(x).
func (l linear) before(scale []float32) linear {
	for o, s := range scale {
		row := l.rows(o, o+1).w
		for i := range row {
			row[i] *= s
		}
		l.bias[o] *= s
	}
	return l
}

// Load reads a folder of transformers' Dinov2Model or Dinov2WithRegistersModel. A classifier's head
// is left out.
func Load(folder string) (*Model, error) {
	if err := checkFormat(folder); err != nil {
		return nil, err
	}
	c, err := readConfig(folder)
	if err != nil {
		return nil, err
	}
	path := filepath.Join(folder, WeightsFile)
	all, _, err := safetensors.ReadWeights(path, func(name string) bool {
		name = strings.TrimPrefix(name, c.Type+".")
		return strings.HasPrefix(name, "embeddings.") || strings.HasPrefix(name, "encoder.")
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w; weights are read as safetensors only: download that file of the model, or write it with save_pretrained", err)
	}
	if err != nil {
		return nil, err
	}
	m, err := newModel(c, all)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	m.Hash, err = encoder.WeightsHash(folder)
	return m, err
}

// newModel takes the tensors over.
func newModel(c config, tensors []safetensors.Tensor) (*Model, error) {
	w := weights{}
	for _, t := range tensors {
		w[strings.TrimPrefix(t.Name, c.Type+".")] = t
	}
	m := &Model{config: c, Layers: c.Layers}
	if err := m.measure(w); err != nil {
		return nil, err
	}
	m.fold(w)
	return m, nil
}

// weights are a file's tensors by their names.
type weights map[string]safetensors.Tensor

// The names of tensors. Those of a block follow its prefix.
const (
	patchLayer     = "embeddings.patch_embeddings.projection"
	classToken     = "embeddings.cls_token"
	maskToken      = "embeddings.mask_token" // for pre-training
	registerTokens = "embeddings.register_tokens"
	positionTable  = "embeddings.position_embeddings"
	attentionLayer = "attention.attention."
)

var attentionParts = []string{"query", "key", "value"}

func blockPrefix(i int) string { return fmt.Sprintf("encoder.layer.%d.", i) }

// mlpLayers names the two layers of a block's feed-forward network.
func (c config) mlpLayers() (up, down string) {
	if c.SwiGLU {
		return "mlp.weights_in", "mlp.weights_out"
	}
	return "mlp.fc1", "mlp.fc2"
}

// dim is a tensor's dimension, 1 if it has none such.
func (w weights) dim(name string, i int) int {
	if dims := w[name].Dims; i < len(dims) {
		return max(1, dims[i])
	}
	return 1
}

// measure takes the sizes from the weights, and checks every tensor against them.
func (m *Model) measure(w weights) error {
	m.Width, m.Patch = w.dim(patchLayer+".weight", 0), w.dim(patchLayer+".weight", 2)
	m.side = max(1, int(math.Sqrt(float64(w.dim(positionTable, 1)-1))))
	up, down := m.config.mlpLayers()
	width, hidden, halves := m.Width, w.dim(blockPrefix(0)+down+".weight", 1), 1
	if m.config.SwiGLU {
		halves = 2
	}
	var wanted []safetensors.Tensor
	want := func(name string, dims ...int) { wanted = append(wanted, safetensors.Tensor{Name: name, Dims: dims}) }
	layer := func(name string, dims ...int) {
		want(name+".weight", dims...)
		if m.config.QKVBias || !strings.Contains(name, attentionLayer) {
			want(name+".bias", dims[0])
		}
	}
	layer(patchLayer, width, colours, m.Patch, m.Patch)
	want(classToken, 1, 1, width)
	want(positionTable, 1, 1+m.side*m.side, width)
	if m.config.Type == registersType {
		want(registerTokens, 1, len(w[registerTokens].Data)/width, width)
	}
	for i := range min(m.Layers, len(w)+1) {
		p := blockPrefix(i)
		for _, part := range attentionParts {
			layer(p+attentionLayer+part, width, width)
		}
		layer(p+"attention.output.dense", width, width)
		layer(p+up, halves*hidden, width)
		layer(p+down, width, hidden)
		for _, n := range []string{"1", "2"} {
			layer(p+"norm"+n, width)
			want(p+"layer_scale"+n+".lambda1", width)
		}
	}
	if err := w.check(wanted); err != nil {
		return err
	}
	if hidden%device.TokenAlignment != 0 {
		return fmt.Errorf("its feed-forward layers have %d features; dploda computes multiples of %d", hidden, device.TokenAlignment)
	}
	return m.config.checkWidth(width)
}

// check holds that there are these tensors and no others.
func (w weights) check(wanted []safetensors.Tensor) error {
	placed := map[string]bool{maskToken: true}
	for _, want := range wanted {
		t, ok := w[want.Name]
		switch {
		case !ok:
			return fmt.Errorf("tensor %q is missing: these are not the weights of the model in %s", want.Name, ConfigFile)
		case !slices.Equal(t.Dims, want.Dims):
			return fmt.Errorf("tensor %q has the dimensions %v, not %v", want.Name, t.Dims, want.Dims)
		case t.Bytes != nil:
			return fmt.Errorf("tensor %q is quantized: take the model in float32, float16 or bfloat16", want.Name)
		case slices.ContainsFunc(t.Data, func(v float32) bool { return v-v != 0 }):
			return fmt.Errorf("tensor %q holds a NaN or an infinity: the file is damaged", want.Name)
		}
		placed[want.Name] = true
	}
	for name := range w {
		if !placed[name] {
			return fmt.Errorf("tensor %.100q has no place in the model of %s", name, ConfigFile)
		}
	}
	return nil
}

// linear has a bias of zeros where the file has none.
func (w weights) linear(name string) linear {
	l := linear{w[name+".weight"].Data, w[name+".bias"].Data}
	if l.bias == nil {
		l.bias = make([]float32, w.dim(name+".weight", 0))
	}
	return l
}

// fold takes the checked weights over.
func (m *Model) fold(w weights) {
	var scale, shift []float32 // ((x + 1)/2 - mean)/std
	for c, std := range m.config.pixels.Std {
		scale = append(scale, slices.Repeat([]float32{0.5 / std}, m.Patch*m.Patch)...)
		shift = append(shift, slices.Repeat([]float32{(0.5 - m.config.pixels.Mean[c]) / std}, m.Patch*m.Patch)...)
	}
	m.embedding = w.linear(patchLayer).after(scale, shift)
	m.leading, m.positions = slices.Concat(w[classToken].Data, w[registerTokens].Data), w[positionTable].Data[m.Width:]
	for i, v := range w[positionTable].Data[:m.Width] {
		m.leading[i] += v
	}
	up, down := m.config.mlpLayers()
	for i := range m.Layers {
		p := blockPrefix(i)
		var b block
		for _, part := range attentionParts {
			l := w.linear(p + attentionLayer + part)
			b.qkv = linear{slices.Concat(b.qkv.w, l.w), slices.Concat(b.qkv.bias, l.bias)}
		}
		b.qkv.after(w[p+"norm1.weight"].Data, w[p+"norm1.bias"].Data)
		b.projection = w.linear(p + "attention.output.dense").before(w[p+"layer_scale1.lambda1"].Data)
		b.up = w.linear(p+up).after(w[p+"norm2.weight"].Data, w[p+"norm2.bias"].Data)
		b.down = w.linear(p + down).before(w[p+"layer_scale2.lambda1"].Data)
		if hidden := b.down.in(); m.config.SwiGLU {
			b.gate, b.up = b.up.rows(0, hidden), b.up.rows(hidden, 2*hidden)
		}
		m.blocks = append(m.blocks, b)
	}
}
