package guide

import (
	"slices"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/logistic"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/effects"
	"github.com/dploda/dploda/internal/phase/statistics"
)

// A model knows one kind of statistics: each class's mean features, and a linear classifier of them for equally
// likely classes. An image's features are its statistics, less their centre, times their gains.
type model struct {
	statistics.Info
	kind         statistics.Kind
	classes, dim int
	tensors      []safetensors.Tensor // of its file, which share its memory

	centre, gains []float32
	means         []float32 // [class][feature]
	noise         []float32 // [class]: the standard deviation of the noise in its means
	logistic.Classifier
	counts []float32 // the noised units of each class
	known  []float32 // 1 for a class that the classifier recognises more often than chance, else 0

	effects     *effects.Model // of the attributes, on the features
	effectWidth int
}

func newModel(k statistics.Kind, classes int, schema attributes.Schema) *model {
	dim := k.About().Dim()
	m := &model{Info: k.About(), kind: k, classes: classes, dim: dim, effects: effects.New(schema, classes, dim), effectWidth: effects.Width(schema, dim)}
	m.tensors = slices.Concat(m.Constant, m.Fitted, m.effects.Tensors(m.Prefix))
	m.centre = m.allocate("centre", dim)
	m.gains = m.allocate("gains", dim)
	m.means = m.allocate("means", classes, dim)
	m.noise = m.allocate("noise", classes)
	m.Pooled = m.allocate("pooled", dim)
	m.Relevance = m.allocate("relevance", dim)
	m.Weights = m.allocate("weights", classes, logistic.Inputs(dim))
	m.counts = m.allocate("counts", classes)
	m.known = m.allocate("known", classes)
	return m
}

// allocate appends a tensor of zeros to the model, and returns its values. Checkpoints depend on the order of the
// tensors.
func (m *model) allocate(name string, dims ...int) []float32 {
	size := 1
	for _, n := range dims {
		size *= n
	}
	data := make([]float32, size)
	m.tensors = append(m.tensors, safetensors.Tensor{Name: m.name(name), Dims: dims, Data: data})
	return data
}

// name returns the full name of one of the model's tensors, in the file and on a device.
func (m *model) name(tensor string) string { return m.Prefix + tensor }

func fieldsOf(tensors []safetensors.Tensor) (fields phase.Fields) {
	for _, t := range tensors {
		fields = append(fields, t.Data)
	}
	return fields
}

// standardise writes (values − centre)·gains into features, and returns them. Both may be only the last part of the
// statistics.
func (m *model) standardise(features, values []float32) []float32 {
	first := m.dim - copy(features, values)
	linalg.AddScaled(features, -1, m.centre[first:])
	linalg.Multiply(features, features, m.gains[first:])
	return features
}

// steered returns the number of classes that the classifier knows.
func (m *model) steered() int { return int(linalg.Sum(m.known)) }

func argmax(x []float32) int { return max(slices.Index(x, slices.Max(x)), 0) }
