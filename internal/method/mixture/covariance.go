package mixture

import (
	"slices"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/phase/clipped"
)

func diagonal(values []float32) []float32 {
	matrix := make([]float32, len(values)*len(values))
	for i, v := range values {
		matrix[i*len(values)+i] = v
	}
	return matrix
}

// principal returns the eigenvalues and axes of a covariance. It is shrunk toward its smoothed diagonal, which has far less noise:
// with little signal, a residual is then independent frequencies with the images' spectrum.
func (f *fit) principal(e clipped.Means) (variances, axes []float32) {
	const uncorrelated = 0.7 // of the variances; the axes that stand out hold the rest
	moments, noise := e.Mean(0, 1)
	full, variances := linalg.Unpack(moments, f.Varying), make([]float32, f.Varying)
	for i := range variances {
		variances[i] = full[i*f.Varying+i]
	}
	smooth(variances, noise)
	linalg.Scale(variances, uncorrelated)
	variances, axes = linalg.Eigen(linalg.Shrink(full, diagonal(variances), f.Varying, noise), f.Varying)
	for i, v := range variances {
		variances[i] = max(v, 1e-10)
	}
	return variances, axes
}

func (f *fit) setAxes(e clipped.Means) {
	variances, axes := f.principal(e)
	copy(f.variances, variances)
	copy(f.axes, axes)
}

// Encode implements phase.Estimator.
func (f *fit) Encode() ([]byte, error) { return f.result().encode() }

// result returns the model that the sums so far give. It shares the fit's means, and shrinks each group's covariance
// toward the common one.
func (f *fit) result() *model {
	const inflation = 1.15 // makes up for the variance that clipping and shrinkage lose
	m, e, variances, axes := *f.model, f.estimator(), f.variances, f.axes
	if f.stage() == covarianceStage && e.Steps > 0 {
		variances, axes = f.principal(e)
	}
	m.factor, m.locals = slices.Clone(axes), nil
	for i, axis := range rows(m.factor, f.Varying) {
		for j, gain := range gather(f.gains, f.varying) {
			axis[j] *= linalg.Sqrt(inflation*variances[i]) / gain
		}
	}
	for g := range f.Covariances {
		local := diagonal(slices.Repeat([]float32{1}, f.Local))
		if f.stage() == localStage && e.Steps > 0 {
			moments, noise := e.Mean(g, g+1)
			covariance := linalg.Shrink(linalg.Unpack(moments, f.Local), diagonal(variances[:f.Local]), f.Local, noise)
			local = linalg.MapEigenvalues(covariance, f.Local, func(v float32) float32 { return linalg.Sqrt(max(v, 0)) })
			for i := range local {
				local[i] /= linalg.Sqrt(variances[i%f.Local])
			}
		}
		m.locals = append(m.locals, local...)
	}
	return &m
}
