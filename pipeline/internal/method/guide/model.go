package guide

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/internal/safetensors"
	"github.com/dploda/dploda/pipeline/internal/method/guide/moments"
	"github.com/dploda/dploda/pipeline/internal/sampler"
)

// settings are the metadata of a guide's file.
type settings struct {
	Image     [3]int `json:"image"`
	Thumbnail [2]int `json:"thumbnail"`
	moments.Depth
	Classes  int      `json:"classes"`
	Steering steering `json:"steering"`
	// Direct guides steer nothing, so no unit is kept from the descent to validate them.
	Direct bool `json:"direct,omitempty"`
}

func (s settings) image() device.Shape {
	return device.Shape{C: s.Image[0], H: s.Image[1], W: s.Image[2]}
}

// maxSide bounds an image's height and width.
const maxSide = 256

func (s settings) valid() bool {
	i, t := s.image(), s.Thumbnail
	return (i.C == 1 || i.C == 3) && max(i.H, i.W) <= maxSide && min(t[0], t[1], s.Classes, s.Levels) >= 1 && s.Levels <= 8 && t[0] <= i.H && t[1] <= i.W && s.Steering.valid()
}

// model knows each class's mean features, and a linear classifier of them for equally likely classes.
// An image's features are its statistics, less their centre, times their gains.
type model struct {
	settings settings
	*moments.Pyramid
	filters, biases []float32
	whitening       []float32 // [level][moments.WhiteningSize]
	centre, gains   []float32

	means []float32 // [class][feature]
	noise []float32 // [class]: the standard deviation of the noise in its means
	// The classifier's input is the features, less the pooled mean, times their relevance, at a norm of 1.
	pooled, relevance []float32
	weights           []float32 // [class][input]
	counts            []float32 // the noised units of each class
	known             []float32 // 1 for a class that the classifier recognises more often than chance, else 0
}

// biasInput follows the classifier's input.
const biasInput = 0.2

func newModel(s settings) *model {
	m := &model{settings: s}
	m.filters, m.biases = moments.Filters(s.Image[0])
	m.Pyramid = moments.New(s.image(), s.Thumbnail, s.Depth, m.filters, m.biases)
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

func (m *model) layout() []tensor {
	k := m.classes()
	return []tensor{
		{"filters", &m.filters, moments.FilterDims(m.Image.C)},
		{"biases", &m.biases, []int{len(m.biases)}},
		{"whitening", &m.whitening, []int{m.Levels(), moments.WhiteningSize}},
		{"centre", &m.centre, []int{m.Dim}},
		{"gains", &m.gains, []int{m.Dim}},
		{"means", &m.means, []int{k, m.Dim}},
		{"noise", &m.noise, []int{k}},
		{"pooled", &m.pooled, []int{m.Dim}},
		{"relevance", &m.relevance, []int{m.Dim}},
		{"weights", &m.weights, []int{k, m.inputs()}},
		{"counts", &m.counts, []int{k}},
		{"known", &m.known, []int{k}},
	}
}

// tensors share the model's memory.
func (m *model) tensors() (tensors []safetensors.Tensor) {
	for _, t := range m.layout() {
		tensors = append(tensors, safetensors.Tensor{Name: t.name, Dims: t.dims, Data: *t.data})
	}
	return tensors
}

// The statistics' channels and levels belong to the format. All else is in the file.
var container = sampler.Container{Kind: name, Version: "3"}

func decode(content []byte) (m *model, _ error) {
	var s settings
	err := container.Decode(content, &s, func(values int) []safetensors.Tensor {
		if !s.valid() || s.Classes > values/1000 { // a class takes more values than that
			return nil
		}
		m = newModel(s)
		return m.tensors()
	})
	if err != nil {
		return nil, err
	}
	m.Pyramid = moments.New(s.image(), s.Thumbnail, s.Depth, m.filters, m.biases)
	return m, nil
}

func (m *model) classes() int             { return m.settings.Classes }
func (m *model) mean(class int) []float32 { return m.means[class*m.Dim:][:m.Dim] }

// inputs are the features and the bias, padded to whole vectors.
func (m *model) inputs() int { return (m.Dim/kernel.Lanes + 1) * kernel.Lanes }

// features writes those of an image. A thumbnail gets the pooled mean for the finer levels.
func (m *model) features(dst []float32, e *moments.Extractor, image []float32) {
	e.Statistics(dst, image)
	kernel.AddScaled(dst, -1, m.centre)
	kernel.Multiply(dst, dst, m.gains)
	copy(dst[:e.From], m.pooled)
}

// logits writes the classifier's input to x.
func (m *model) logits(x, features []float32) []float32 {
	input := x[:m.Dim]
	kernel.Combine(input, 1, features, -1, m.pooled)
	kernel.Multiply(input, input, m.relevance)
	kernel.Combine(input, 1/linalg.Norm(input), input, 0, input)
	x[m.Dim] = biasInput
	return linalg.MatVec(m.weights, x)
}

func argmax(x []float32) int { return max(slices.Index(x, slices.Max(x)), 0) }

// residual is the gradient of a class's log probability by the logits.
func residual(logits []float32, class int) []float32 {
	r, top := make([]float32, len(logits)), slices.Max(logits)
	for k, l := range logits {
		r[k] = kernel.Exp(max(l-top, -30))
	}
	linalg.Scale(r, -1/linalg.Sum(r))
	r[class]++
	return r
}
