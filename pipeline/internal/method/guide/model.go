package guide

import (
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// model is a linear classifier of centred features, for equally likely classes.
type model struct {
	filters   []float32
	centre    []float32 // the mean features
	templates []float32 // each class's mean of the spatial blocks
	weights   []float32 // [input][class], the classes padded for the kernel
	counts    []float32 // the noised units of each class
	known     []float32 // 1 for a class that it recognises more often than chance, else 0
}

// An input is each block of the centred features at the norm blockNorm, and then biasInput. Its norm is 1 at most.
const (
	inputs    = dimensions + 1
	blockNorm = 0.49
	biasInput = 0.19
)

func newModel(classes int) *model {
	stride := (classes + kernel.Lanes - 1) / kernel.Lanes * kernel.Lanes
	return &model{
		filters: randomFilters(), centre: make([]float32, dimensions), weights: make([]float32, inputs*stride),
		templates: make([]float32, classes*meansAt), counts: make([]float32, classes), known: make([]float32, classes),
	}
}

func (m *model) classes() int { return len(m.counts) }
func (m *model) stride() int  { return len(m.weights) / inputs }

func (m *model) template(class int) []float32 { return m.templates[class*meansAt:][:meansAt] }

// input also returns the factor by which each block was scaled.
func (m *model) input(features []float32) (x []float32, gains [4]float32) {
	x = make([]float32, inputs)
	kernel.Combine(x[:dimensions], 1, features, -1, m.centre)
	for i, b := range blocks {
		block := x[b[0]:b[1]]
		gains[i] = blockNorm / sqrt(dot(block, block)+1e-8)
		kernel.Combine(block, gains[i], block, 0, block)
	}
	x[dimensions] = biasInput
	return x, gains
}

func (m *model) logits(x []float32) []float32 {
	logits := make([]float32, m.stride())
	kernel.AddRows(logits, x, m.weights)
	return logits[:m.classes()]
}

func argmax(x []float32) int { return slices.Index(x, slices.Max(x)) }

// residual is the gradient of a class's log probability by the logits.
func residual(logits []float32, class int) []float32 {
	r, top, total := make([]float32, len(logits)), slices.Max(logits), float32(0)
	for k, l := range logits {
		r[k] = kernel.Exp(max(l-top, -30))
		total += r[k]
	}
	r = scaled(-1/total, r)
	r[class]++
	return r
}

// ascent returns a class's probability at a temperature, and the gradient of its logarithm by the features.
func (m *model) ascent(features []float32, class int, temperature float32) (probability float32, gradient []float32) {
	x, gains := m.input(features)
	r, gradient := residual(scaled(1/temperature, m.logits(x)), class), make([]float32, dimensions)
	for j := range gradient {
		gradient[j] = dot(r, m.weights[j*m.stride():]) / temperature
	}
	for i, b := range blocks {
		d, block := gradient[b[0]:b[1]], x[b[0]:b[1]]
		kernel.Combine(d, gains[i], d, -gains[i]*dot(d, block)/(blockNorm*blockNorm), block)
	}
	return 1 - r[class], gradient
}
