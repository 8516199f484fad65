package draft

import (
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase"
)

// asExported changes today's tuned values to those of release 0.10.0. The checkpoints that it exported lack them, and a
// restored run must go on with the values that its ε was spent on.
func asExported(r *phase.Run) error {
	s := r.Spec
	if s.Mixture != nil {
		if s.LinearShare() == 0 {
			return nil
		}
		return divideBudgetBeside(r, func(*phase.Run, float64) float64 { return 0 })
	}
	const batch = 512
	f, e := &s.Finetune, &s.Evaluate
	if f.Batch = min(f.Batch, batch); s.Data.Grouped() {
		f.Copies = min(batch/f.Batch, maxCopies)
	}
	e.Epochs, e.Replicas, e.LabelSmoothing, e.Choose = 12, 8, 1e-9, config.ChooseBest
	if s.Sample.Guidance == 0 {
		s.Sample.Sampler, s.Sample.Steps = "ddpm", 12
	}
	if r.Base.Text == nil {
		f.TimeRange, s.Sample.Images = []float64{0, 0.97}, boundImages(r, 10_000)
	}
	return nil
}
