package draft

import (
	"slices"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/model/adapter"
)

// fewestSteps is how far steps are given up for a larger batch.
const fewestSteps = 50

// keepSignal changes a run whose noise would exceed its signal, and in which DP-SGD does all the work, until it does not. It gives up
// steps for a larger batch, and then parameters. If nothing helps, a run that would be refused keeps the quietest settings, so that the
// forecast says how many units these need; any other keeps its own. plan is that of s as it stands.
func keepSignal(s *config.RunSpec, plan func() (*runplan.Plan, error)) error {
	usualAdapter, usualTraining, refused := s.Adapter, s.Finetune, false
	for _, s.Adapter = range smallerAdapters(s) {
		for _, s.Finetune = range largerBatches(s, usualTraining) {
			r, err := plan()
			if err != nil {
				return err
			}
			if r, err = r.AtEpsilon(s.Privacy.Epsilon); err != nil { // the forecast says why there is no such run
				s.Adapter, s.Finetune = usualAdapter, usualTraining
				return nil
			}
			if !forecast.ExceedsSignal(r) {
				return nil
			}
			refused = forecast.RefusedForNoise(r)
		}
	}
	if !refused {
		s.Adapter, s.Finetune = usualAdapter, usualTraining
	}
	return nil
}

// smallerAdapters begins with the run's own. The shortcuts have few of the weights, and most of the gradient.
func smallerAdapters(s *config.RunSpec) []config.Adapter {
	const leastRank = 2
	all := []config.Adapter{s.Adapter}
	if !s.HasBase() {
		return all
	}
	a := s.Adapter
	for a.Rank > leastRank {
		a.Rank, a.Alpha = a.Rank/2, a.Alpha/2
		all = append(all, a)
	}
	if slices.Contains(a.Targets, adapter.TargetAttention) { // a text-to-image base learns the classes nowhere else
		return all
	}
	a.Targets = layoutTargets
	return append(all, a)
}

// largerBatches begins with f, and then halves the steps. Batch and copies keep the number of gradients where they can.
func largerBatches(s *config.RunSpec, f config.Finetune) []config.Finetune {
	all, gradients := []config.Finetune{f}, gradientsOf(f)
	for f.Steps > fewestSteps {
		f.Steps, f.Batch = max(f.Steps/2, fewestSteps), max(f.Batch, min(2*f.Batch, maxBatch, s.Nominal()))
		if s.HasBase() {
			f.EMA, f.Copies = emaOver(f.Steps), max(1, min(gradients/(f.Steps*f.Batch), maxCopies))
		}
		all = append(all, f)
	}
	return all
}
