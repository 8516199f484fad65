package stored

import "github.com/dploda/dploda/internal/inputs/config"

// ExportedLoDA changes today's tuned values of DP-LoDA alone to those of release 0.10.0, whose exported checkpoints
// lack them. prompted says that the base takes prompts.
func ExportedLoDA(s *config.RunSpec, prompted bool) {
	const batch, maxCopies = 512, 16
	f, e := &s.Finetune, &s.Evaluate
	if f.Batch = min(f.Batch, batch); s.Data.Grouped() {
		f.Copies = min(batch/f.Batch, maxCopies)
	}
	e.Epochs, e.Replicas, e.LabelSmoothing, e.Choose = 12, 8, 1e-9, config.ChooseBest
	if s.Sample.Guidance == 0 {
		s.Sample.Sampler, s.Sample.Steps = "ddpm", 12
	}
	if !prompted {
		f.TimeRange, s.Sample.Images = []float64{0, 0.97}, min(s.Sample.Images, 10_000)
	}
}
