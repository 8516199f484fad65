package shrinkage

import (
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// scales are the scales that a column may have: the prior is a scale mixture of Gaussians.
var scales = [...]float32{1.0 / 256, 1.0 / 64, 1.0 / 16, 1.0 / 4, 1, 4, 16, 64, 256}

// byScale holds a value for each scale and column.
type byScale [len(scales)][]float32

// wiener multiplies each value by its Wiener gain, averaged over the posterior of its column's scale.
func wiener(rows [][]float32, signals, variances []float32) {
	posterior, gains := likelihoods(rows, signals, variances), make([]float32, len(variances))
	posterior.applyFittedPrior(variances)
	for i, row := range rows {
		clear(gains)
		for s, scale := range scales {
			v := float32(scale * signals[i])
			kernel.AddScaled(gains, v/(v+1), posterior[s])
		}
		kernel.Multiply(row, row, gains)
	}
}

// likelihoods are relative to each column's greatest.
func likelihoods(rows [][]float32, signals, variances []float32) (l byScale) {
	var logDeterminants, deviances [len(scales)]float32
	for s := range l {
		l[s] = make([]float32, len(variances))
	}
	squares := make([]float32, len(variances))
	for i, row := range rows {
		kernel.Multiply(squares, row, row)
		for s, scale := range scales {
			total := float32(scale*signals[i]) + 1
			kernel.AddScaled(l[s], 1/total, squares)
			logDeterminants[s] += kernel.Log(total)
		}
	}
	for j, variance := range variances {
		for s := range l {
			deviances[s] = l[s][j]/max(variance, 1e-3) + logDeterminants[s] // a column without noise is zero
		}
		least := slices.Min(deviances[:])
		for s := range l {
			l[s][j] = kernel.Exp(max((least-deviances[s])/2, -40))
		}
	}
	return l
}

// applyFittedPrior turns likelihoods into posteriors. It fits the scales' probabilities to the weighted columns by expectation maximisation.
func (l *byScale) applyFittedPrior(weights []float32) {
	const iterations, pseudocount = 20, 1e-6
	prior, inverse := slices.Repeat([]float32{1}, len(l)), make([]float32, len(weights))
	invertEvidence := func() {
		clear(inverse)
		for s, p := range prior {
			kernel.AddScaled(inverse, p, l[s])
		}
		kernel.InverseSqrt(inverse, 1, inverse, 0)
		kernel.Multiply(inverse, inverse, inverse)
	}
	for range iterations {
		invertEvidence()
		kernel.Multiply(inverse, inverse, weights)
		for s, p := range prior {
			prior[s] = float32(p*linalg.Inner(l[s], inverse)) + pseudocount
		}
	}
	invertEvidence()
	for s, p := range prior {
		kernel.Multiply(l[s], l[s], linalg.Scaled(p, inverse))
	}
}
