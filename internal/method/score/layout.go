package score

import (
	"math"

	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/labelprobe"
	"github.com/dploda/dploda/internal/phase/segmenter"
	"github.com/dploda/dploda/internal/phase/task"
)

// layout returns the length of the class's counts, and the norm of a unit's whole vector. The counts are followed by the
// attributes' histograms and by the segmenter's overlaps. Counts and overlaps each have a norm of 1.
func layout(r *phase.Run) (classDim int, norm float64) {
	labelled, annotated := len(r.Attributes) > 0, !r.Regions.Empty()
	if len(r.Classes) > 1 || !labelled && !annotated {
		classDim, norm = task.ScoreDim*(1+len(r.Classes)), task.ScoreNorm
	}
	if labelled && classDim > 0 {
		norm = 2
	} else if labelled {
		norm = labelsNorm
	}
	if annotated {
		norm = math.Ceil(1000*math.Sqrt(float64(norm*norm)+1)) / 1000
	}
	return classDim, norm
}

// extensionDim is the length of what follows the class's counts.
func extensionDim(r *phase.Run) int { return labelprobe.For(r).Dim() + segmenter.For(r).Dim() }
