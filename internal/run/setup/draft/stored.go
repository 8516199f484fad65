package draft

import (
	"github.com/dploda/dploda/internal/method/stored"
	"github.com/dploda/dploda/internal/phase"
)

// asExported changes today's tuned values to those of a run whose exported checkpoint lacks them. A restored run must
// go on with the values that its ε was spent on. Such a run has no direct classifier.
func asExported(r *phase.Run) error {
	if r.Spec.Mixture == nil {
		stored.ExportedLoDA(r.Spec, r.Base.Text != nil)
		r.Spec.Sample.Images = boundImages(r, r.Spec.Sample.Images)
	}
	if r.Spec.LinearShare() == 0 {
		return nil
	}
	return divideBudgetBeside(r, func(*phase.Run, float64) float64 { return 0 })
}
