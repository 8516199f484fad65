package mixture

import (
	"slices"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// Finish implements phase.Finisher. The mixture is worth the later phases only with its own covariance. Before
// that, Finish makes the best model of the means so far, for a run that has been closed.
func (f *fit) Finish() (usable bool) {
	stage, e := f.stage(), f.estimator()
	if stage > covarianceStage || stage == covarianceStage && e.Steps > 0 {
		return true
	}
	switch {
	case stage == templateStage && e.Steps > 0:
		f.setTemplates(e)
	case stage == offsetStage && e.Steps > 0:
		f.setShares(e)
		f.setOffsets(e)
	case stage > principalStage && stage <= offsetStage:
		f.restoreTemplates()
	}
	if stage > principalStage {
		f.subtractMeans()
	}
	return false
}

// restoreTemplates gives each class its template as its mean. Components are of no use without their
// shares in the classes.
func (f *fit) restoreTemplates() {
	copy(f.means, slices.Repeat(f.centre, f.Components))
	linalg.WeightedSum(f.offsets, 1, f.templates, -1, slices.Repeat(f.centre, f.Classes))
}

// subtractMeans turns the principal stage's covariance of all images into that of the residuals, by the law of
// total variance. The classes are taken to be equally large.
//
//	Σ_within = Σ_all − mean over classes c of Σ_k share(c, k) · p pᵀ,  p = point(mean_k + offset_c)
func (f *fit) subtractMeans() {
	packed := make([]float32, linalg.Triangle(f.Varying))
	for i, axis := range rows(f.axes, f.Varying) {
		linalg.AddOuter(packed, linalg.Scaled(linalg.Sqrt(f.variances[i]), axis))
	}
	between := make([]float32, len(packed))
	for class, shares := range rows(f.shares, f.Components) {
		for k, share := range shares {
			code := make([]float32, f.terms)
			f.addMean(code, 1, k, class)
			linalg.AddOuter(between, linalg.Scaled(linalg.Sqrt(share/float32(f.Classes)), f.point(code)))
		}
	}
	linalg.AddScaled(packed, -1, between)
	variances, axes := linalg.Eigen(linalg.Unpack(packed, f.Varying), f.Varying)
	for i, v := range variances {
		f.variances[i] = max(v, 1e-10)
	}
	copy(f.axes, axes)
}
