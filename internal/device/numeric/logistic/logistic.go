// Package logistic is a multinomial logistic regression on normalised features, with the same bits on every machine.
// The guide fits it and the devices' ops steer by it, so it lies below both.
package logistic

import (
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

const (
	// BiasInput follows the normalised features.
	BiasInput = 0.2
	// MinLogit is the lowest that a logit counts, relative to the highest.
	MinLogit = -30
)

// A Classifier's input is the features, less the pooled mean, times their relevance, at a norm of 1.
type Classifier struct {
	Pooled, Relevance []float32
	Weights           []float32 // [class][input]
}

// Inputs is the length of an input: so many features and the bias, padded to whole vectors.
func Inputs(features int) int { return (features/kernel.Lanes + 1) * kernel.Lanes }

// Logits also writes the input, whose padding must be zero.
func (c Classifier) Logits(input, features []float32) []float32 {
	x := input[:len(features)]
	kernel.Combine(x, 1, features, -1, c.Pooled)
	kernel.Multiply(x, x, c.Relevance)
	kernel.Combine(x, 1/linalg.Norm(x), x, 0, x)
	input[len(x)] = BiasInput
	return linalg.MatVec(c.Weights, input)
}

// Residual is the gradient of a class's log probability by the logits.
func Residual(logits []float32, class int) []float32 {
	r, top := make([]float32, len(logits)), slices.Max(logits)
	for k, l := range logits {
		r[k] = kernel.Exp(max(l-top, MinLogit))
	}
	linalg.Scale(r, -1/linalg.Sum(r))
	r[class]++
	return r
}
