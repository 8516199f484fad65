package effects

import (
	"errors"
	"slices"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/shrinkage"
	"github.com/dploda/dploda/internal/phase"
)

// Each image contributes two outer products: its regressors with its residual, and its regressors with themselves.
// Clipping weights rare combinations of attributes down. It weights both products alike, so it does not shrink their
// effects.

// gramWeight scales the second product against the first, in units of a typical residual's norm. Source: trials on the
// labelled sets of tools/suite.py.
const gramWeight = 0.35

// Width is the number of values that an image adds.
func Width(s attributes.Schema, dim int) int { return Rank(s) * (dim + Rank(s)) }

// SetDesign makes the regressors the attributes' principal components, at a mean squared norm of about 1. They are only
// half whitened. Fully whitened, an attribute that follows from others would take as much of the norm as one that
// varies freely.
func (m *Model) SetDesign(c *phase.Coordinator) error {
	const minVariance = 0.01
	if m.Empty() {
		return nil
	}
	learner, ok := phase.Find[phase.AttributeLearner](c.Earlier)
	if !ok {
		return errors.New("the effects of labels need an earlier phase that counts them")
	}
	moments, n := learner.Moments(), m.schema.Indicators()
	variances, axes := linalg.Eigen(moments.Covariance, n)
	copy(m.Means, moments.Means)
	total := float32(minVariance)
	for j, variance := range variances[:m.rank] {
		squaredGain := 1 / linalg.Sqrt(max(variance, 0)+minVariance+moments.Noise)
		copy(m.Basis[j*n:], linalg.Scaled(linalg.Sqrt(squaredGain), axes[j*n:][:n]))
		total += float32(squaredGain * max(variance, 0))
	}
	linalg.Scale(m.Basis, 1/linalg.Sqrt(total))
	return nil
}

// Add adds an image's two products to dst. norm is the norm of a typical residual.
func (m *Model) Add(dst []float32, class int, row attributes.Row, residual []float32, norm float32) {
	z, gram := m.regressors(class, row), dst[len(m.Weights):]
	for j, v := range z {
		linalg.AddScaled(dst[j*m.dim:][:m.dim], v, residual)
		linalg.AddScaled(gram[j*m.rank:][:m.rank], gramWeight*norm*v, z)
	}
}

// Solve sets the weights from a noised mean of the vectors that Add writes. It overwrites mean.
func (m *Model) Solve(mean []float32, noise, norm float32, s shrinkage.Structure) {
	const minRidge, maxStretch = 1e-3, 2
	products, n := mean[:len(m.Weights)], m.rank
	signal := linalg.Inner(products, products) - float32(float32(len(products))*noise*noise)
	s.Denoise(slices.Collect(slices.Chunk(products, m.dim)), slices.Repeat([]float32{noise}, n))
	linalg.Scale(products, min(max(signal/(linalg.Inner(products, products)+1e-20), 1), maxStretch)) // shrinkage alone would weaken all effects

	noised, gram := linalg.Scaled(1/(gramWeight*norm), mean[len(products):]), make([]float32, n*n)
	for i := range gram {
		gram[i] = (noised[i] + noised[i%n*n+i/n]) / 2
	}
	ridge := minRidge + noise*linalg.Sqrt(float32(2*n))/(gramWeight*norm) // the noise's largest eigenvalue
	inverse := linalg.MapEigenvalues(gram, n, func(v float32) float32 { return 1 / (max(v, 0) + ridge) })
	for j := range n {
		copy(m.Weights[j*m.dim:], linalg.Combine(products, inverse[j*n:][:n]))
	}
}
