package linearmodel

import (
	"maps"
	"slices"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/logistic"
)

// Source: trials on the sets of tools/private_classifier.py.
const (
	// With n images of an average value, the prior has the variance n·varianceByImage, and its centre is the present
	// weights times halfway / (halfway + n).
	varianceByImage, halfway = 0.5, 100
	// The bias is the weight of a further input of this size, so that few images move it little.
	biasInput = 0.2
)

// Adapt fits the model to further images, given their inputs and each one's value of each label. It is a logistic
// regression whose Gaussian prior is centred near the present weights, so few images change little and many take over.
// All values that occur count alike. Those that do not occur keep their weights.
func (m *Model) Adapt(inputs [][]float32, rows []attributes.Row) {
	first := 0
	for label, l := range m.Labels {
		byOutput, images := map[int][][]float32{}, 0
		for i, row := range rows {
			if output := first + int(row[label]); row[label] != attributes.Unknown {
				byOutput[output], images = append(byOutput[output], inputs[i]), images+1
			}
		}
		if len(byOutput) > 1 {
			m.refit(byOutput, float32(images), len(byOutput) == len(l.Values))
		}
		first += len(l.Values)
	}
}

// refit changes some outputs of one label by gradient ascent with Nesterov's momentum. Only if these are all its outputs
// does the prior fade, or the others' logits would have another scale.
func (m *Model) refit(byOutput map[int][][]float32, images float32, all bool) {
	// Source: the log likelihood's curvature is at most about 1/2 for an input of norm 1.
	const steps, momentum, rate = 300, 0.95, 2
	outputs, dim := slices.Sorted(maps.Keys(byOutput)), len(m.Centre)
	width, each := logistic.Inputs(dim), images/float32(len(outputs))
	prior := make([]float32, len(outputs)*width)
	for k, output := range outputs {
		copy(prior[k*width:], m.Weights[output*dim:][:dim])
		prior[k*width+dim] = m.Bias[output] / biasInput
	}
	if all {
		linalg.Scale(prior, halfway/(halfway+each))
	}
	weights, velocity, gradient := slices.Clone(prior), make([]float32, len(prior)), make([]float32, len(prior))
	// A stronger pull would make the steps overshoot.
	pull, x := min(1/(varianceByImage*each*images), 0.1), make([]float32, width)
	x[dim] = biasInput
	for range steps {
		linalg.WeightedSum(gradient, pull, prior, -pull, weights)
		for value, output := range outputs {
			for _, input := range byOutput[output] {
				copy(x, input)
				for k, r := range logistic.Residual(linalg.MatVec(weights, x), value) {
					linalg.AddScaled(gradient[k*width:][:width], r/float32(len(outputs)*len(byOutput[output])), x)
				}
			}
		}
		linalg.WeightedSum(velocity, momentum, velocity, rate, gradient)
		linalg.AddScaled(weights, momentum, velocity)
		linalg.AddScaled(weights, rate, gradient)
	}
	for k, output := range outputs {
		copy(m.Weights[output*dim:][:dim], weights[k*width:])
		m.Bias[output] = weights[k*width+dim] * biasInput
	}
}
