package guide

import (
	"slices"

	"github.com/dploda/dploda/internal/attributes"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/internal/numeric/logistic"
	"github.com/dploda/dploda/internal/safetensors"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/phase/effects"
	"github.com/dploda/dploda/pipeline/internal/statistics"
)

// A model knows one kind of statistics: each class's mean features, and a linear classifier of them for equally
// likely classes. An image's features are its statistics, less their centre, times their gains.
type model struct {
	statistics.Info
	kind         statistics.Kind
	classes, dim int
	components   int // of each class, or 0

	centre, gains []float32
	means         []float32 // [class][feature]
	noise         []float32 // [class]: the standard deviation of the noise in its means
	offsets       []float32 // [class][component][feature]: the components' means, less their class's
	proportions   []float32 // [class][component]; zero in a class without distinct ones
	logistic.Classifier
	counts []float32 // the noised units of each class
	known  []float32 // 1 for a class that the classifier recognises more often than chance, else 0

	effects     *effects.Model // of the attributes, on the features
	effectWidth int
}

func newModel(k statistics.Kind, classes, components int, schema attributes.Schema) *model {
	m := &model{Info: k.About(), kind: k, classes: classes, components: components, dim: k.About().Dim()}
	m.effects, m.effectWidth = effects.New(schema, classes, m.dim), effects.Width(schema, m.dim)
	for _, t := range m.layout() {
		size := 1
		for _, n := range t.dims {
			size *= n
		}
		*t.data = make([]float32, size)
	}
	return m
}

type tensor struct {
	name string
	data *[]float32
	dims []int
}

func (m *model) layout() (tensors []tensor) {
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
func (m *model) name(tensor string) string { return m.Prefix + tensor }

func fieldsOf(tensors []safetensors.Tensor) (fields phase.Fields) {
	for _, t := range tensors {
		fields = append(fields, t.Data)
	}
	return fields
}

// tensors share the model's memory.
func (m *model) tensors() []safetensors.Tensor {
	tensors := slices.Concat(m.Constant, m.Fitted, m.effects.Tensors(m.Prefix))
	for _, t := range m.layout() {
		tensors = append(tensors, safetensors.Tensor{Name: m.name(t.name), Dims: t.dims, Data: *t.data})
	}
	return tensors
}

// standardise writes the features of an image's statistics.
func (m *model) standardise(features, values []float32) []float32 {
	copy(features, values)
	linalg.AddScaled(features, -1, m.centre)
	linalg.Multiply(features, features, m.gains)
	return features
}

// steered is the number of classes that the classifier knows.
func (m *model) steered() int { return int(linalg.Sum(m.known)) }

func argmax(x []float32) int { return max(slices.Index(x, slices.Max(x)), 0) }
