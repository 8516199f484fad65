package sampler

import (
	"context"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/inputs/config"
)

// A Judge compares a trial's images with released statistics.
type Judge interface {
	// Discrepancies has a term for each image. Their mean is the squared distance of the classes' mean statistics from the released ones.
	Discrepancies(context.Context, *Generator, dataset.Dataset) ([]float64, error)
	// SeesLayouts reports that the statistics know objects, and not only textures.
	SeesLayouts() bool
}

// A trial's batch consists of whole cohorts, whose classes are spread evenly over all classes.
const maxTrialCohorts, trialCohortSize = 12, 16

// TrialImages returns the size of a trial's batch: whole cohorts, at least one, and otherwise no more images than the
// run draws.
func TrialImages(s config.Sample) int {
	return trialCohortSize * min(max(s.Images/trialCohortSize, 1), maxTrialCohorts)
}

// BeginTrial makes a generator with all its links stop after the network's last step, at the thumbnails.
// The steering that follows is slow, and would fit any images to the statistics that judge them.
func (g *Generator) BeginTrial() {
	g.Trial, g.Base, g.Turn = true, g.Base.Thumbnails(), make([]int, TrialImages(g.Settings)/trialCohortSize)
	for i := range g.Turn {
		g.Turn[i] = i * len(g.Classes) / len(g.Turn)
	}
}
