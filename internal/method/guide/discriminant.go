package guide

import (
	"slices"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/logistic"
	"github.com/dploda/dploda/internal/device/numeric/shrinkage"
)

// Source: trials on the sets of tools/suite.py.
const (
	// At this effective size of a class, the trained classifier gets half of its steps, and counts as much as the discriminant.
	// Source: trials on the sets of tools/suite.py.
	halfTrusted = 600
	// The discriminant's logits are sharpened, or it would doubt every image and steer all to one look.
	sharpness = 4
	// ridge is the variance in directions that the pilot lacks, as a fraction of its whole.
	ridge = 1.0 / 200
	// A class is known if its mean lies so many squared deviations from the pooled one.
	minSeparation = 0.25
)

// trust returns the weight of the trained classifier beside the discriminant: s² / (s² + halfTrusted²). The signal s is
// an average class's units over the noise of all steps together.
func trust(signal float64) float64 {
	return signal * signal / (float64(signal*signal) + halfTrusted*halfTrusted)
}

// addDiscriminant blends the classifier with Fisher's linear discriminant:
//
//	weights = trust·weights + sharpness·(1 − trust)·Σ⁻¹(class mean − pooled mean)
//
// Σ is the covariance of the pilot's features, so this needs no release of its own.
func (t *training) addDiscriminant(s shrinkage.Structure, samples [][]float32, trust float32) {
	if t.classes == 1 {
		return
	}
	restore, x := t.inverseEmphasis(), make([]float32, t.dim)
	var square, input float32 // of a sample, and the norm by which the classifier divides it
	for _, sample := range samples {
		square += linalg.Inner(sample, sample) / float32(len(samples))
		linalg.Multiply(x, sample, restore)
		linalg.Multiply(x, x, t.Relevance)
		input += linalg.Norm(x) / float32(len(samples))
	}
	weight := sharpness * (1 - trust)
	for k, weights := range slices.Collect(slices.Chunk(t.Weights, logistic.Inputs(t.dim))) {
		linalg.Scale(weights, trust)
		linalg.WeightedSum(x, 1, t.means[k*t.dim:][:t.dim], -1, t.Pooled)
		linalg.Multiply(x, x, t.emphasis)
		direction := s.Whiten(x, ridge*max(square, 1e-12))
		separation := linalg.Inner(direction, x)
		for j, v := range direction {
			weights[j] += weight * v * t.emphasis[j] * input / t.Relevance[j]
		}
		weights[t.dim] -= weight * separation / (2 * logistic.BiasInput)
		if separation > minSeparation {
			t.known[k] = 1
		}
	}
}
