package score

import (
	"math"

	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/labelprobe"
	"github.com/dploda/dploda/internal/phase/segmenter"
	"github.com/dploda/dploda/internal/phase/task"
)

// layout returns the length of the class's counts, and the norm of a unit's whole vector. The counts are followed by those of
// the direct classifier, the attributes' histograms, the segmenter's overlaps and the histograms of the direct classifier's
// probabilities. All but the attributes' histograms have a norm of 1 each.
func layout(r *phase.Run) (classDim int, norm float64) {
	labelled := r.ScoresProbe()
	annotated := !r.Regions.Empty()
	if len(r.Classes) > 1 || len(r.Attributes) == 0 && !annotated {
		classDim, norm = task.ScoreDim*(1+len(r.Classes)), task.ScoreNorm
	}
	if labelled && classDim > 0 {
		norm = 2
	} else if labelled {
		norm = labelsNorm
	}
	for _, another := range []bool{annotated, r.ScoresLinear(), r.ScoresCurves()} {
		if another {
			norm = math.Ceil(1000*math.Sqrt(float64(norm*norm)+1)) / 1000
		}
	}
	return classDim, norm
}

// extensionDim is the length of what follows the class's counts.
func extensionDim(r *phase.Run) int {
	return linearDim(r) + probeDim(r) + segmenter.For(r).Dim() + histogramsOf(r).Dim()
}

// probeDim is the length of the attributes' histograms.
func probeDim(r *phase.Run) int {
	if !r.ScoresProbe() {
		return 0
	}
	return labelprobe.For(r).Dim()
}

// linearDim is the length of the direct classifier's counts.
func linearDim(r *phase.Run) int {
	if !r.ScoresLinear() {
		return 0
	}
	return task.ScoreDim * (1 + len(r.Classes))
}
