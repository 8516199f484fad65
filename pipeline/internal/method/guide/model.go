package guide

import (
	"slices"

	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/internal/numeric/logistic"
	"github.com/dploda/dploda/internal/safetensors"
)

// A model knows one kind of statistics: each class's mean features, and a linear classifier of them for equally
// likely classes. An image's features are its statistics, less their centre, times their gains.
type model struct {
	pyramid      *texture.Pyramid // of texture statistics; nil for an encoder's
	encoding     *encoding        // of an encoder's; else nil
	blocks       []texture.Block
	classes, dim int
	components   int // of each class, or 0

	whitening     []float32 // [level][texture.WhiteningSize]
	centre, gains []float32
	means         []float32 // [class][feature]
	noise         []float32 // [class]: the standard deviation of the noise in its means
	offsets       []float32 // [class][component][feature]: the components' means, less their class's
	proportions   []float32 // [class][component]; zero in a class without distinct ones
	logistic.Classifier
	counts []float32 // the noised units of each class
	known  []float32 // 1 for a class that the classifier recognises more often than chance, else 0
}

func newTextureModel(s settings) *model {
	weights, biases := texture.Filters(s.Image[0])
	p := texture.New(s.Image[0], [2]int(s.Image[1:]), s.Thumbnail, s.Depth, weights, biases)
	return (&model{pyramid: p, blocks: p.Blocks, classes: s.Classes, components: s.Components, dim: p.Dim}).allocate()
}

func newEncoderModel(s settings) *model {
	m := &model{encoding: s.Encoder, classes: s.Classes, components: s.Components}
	for range len(s.Encoder.Layers) + 1 {
		m.blocks = append(m.blocks, texture.Block{From: m.dim, To: m.dim + s.Encoder.Width})
		m.dim += s.Encoder.Width
	}
	return m.allocate()
}

func (m *model) allocate() *model {
	for _, t := range m.layout() {
		size := 1
		for _, n := range t.dims {
			size *= n
		}
		if *t.data == nil {
			*t.data = make([]float32, size)
		}
	}
	return m
}

type tensor struct {
	name string
	data *[]float32
	dims []int
}

func (m *model) layout() (tensors []tensor) {
	if p := m.pyramid; p != nil {
		tensors = []tensor{
			{"filters", &p.Weights, texture.FilterDims(p.Colours)},
			{"biases", &p.Biases, []int{len(p.Biases)}},
			{"whitening", &m.whitening, []int{len(p.Levels), texture.WhiteningSize}},
		}
	}
	if m.components > 0 {
		tensors = append(tensors, tensor{"offsets", &m.offsets, []int{m.classes, m.components, m.dim}}, tensor{"proportions", &m.proportions, []int{m.classes, m.components}})
	}
	return append(tensors, []tensor{
		{"centre", &m.centre, []int{m.dim}},
		{"gains", &m.gains, []int{m.dim}},
		{"means", &m.means, []int{m.classes, m.dim}},
		{"noise", &m.noise, []int{m.classes}},
		{"pooled", &m.Pooled, []int{m.dim}},
		{"relevance", &m.Relevance, []int{m.dim}},
		{"weights", &m.Weights, []int{m.classes, logistic.Inputs(m.dim)}},
		{"counts", &m.counts, []int{m.classes}},
		{"known", &m.known, []int{m.classes}},
	}...)
}

// name is that of one of the model's tensors, in the file and on a device.
func (m *model) name(tensor string) string {
	if m.encoding != nil {
		return "encoder." + tensor
	}
	return tensor
}

// tensors share the model's memory.
func (m *model) tensors() (tensors []safetensors.Tensor) {
	for _, t := range m.layout() {
		tensors = append(tensors, safetensors.Tensor{Name: m.name(t.name), Dims: t.dims, Data: *t.data})
	}
	return tensors
}

// standardise writes the features of an image's statistics.
func (m *model) standardise(features, statistics []float32) []float32 {
	copy(features, statistics)
	linalg.AddScaled(features, -1, m.centre)
	linalg.Multiply(features, features, m.gains)
	return features
}

// steered is the number of classes that the classifier knows.
func (m *model) steered() int { return int(linalg.Sum(m.known)) }

func argmax(x []float32) int { return max(slices.Index(x, slices.Max(x)), 0) }
