package mixture

import (
	"math"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/method/mixture/blob"
	"github.com/dploda/dploda/internal/phase/clipped"
	"github.com/dploda/dploda/internal/phase/effects"
)

// A stage is some steps that estimate the same means.
type stage int

// A stage sums residuals, which are the codes less the model so far, unless its comment says otherwise.
const (
	centreStage     stage = iota // of all images
	templateStage                // by class, to which images are then registered
	deviationStage               // absolute values, which order the terms and balance the blocks
	principalStage               // outer products of the points that k-means sees, whose principal axes span a latent space
	clusterStage                 // points of that space, by their nearest centroid: an iteration of k-means
	componentStage               // by component
	offsetStage                  // by class, with the component
	detectorStage                // the tokens that each class's detector prefers: an iteration of multiple-instance learning
	findingStage                 // the tokens, colour and place of an image's finding, by class
	blobCountStage               // histograms of the scores of an image's blobs, by class
	blobStage                    // the pixels, place and size of the blob that its class's detector finds, by class
	effectStage                  // times the attributes
	covarianceStage              // outer products
	localStage                   // outer products along the first principal axes, by group
)

// A step belongs to a stage, and may be the last before its means are used.
type step struct {
	stage
	last bool
}

// schedule returns the steps, of which each part of the model gets more the larger it is. All steps have the same
// noise, so only their proportions matter.
func (s spec) schedule() (steps []step) {
	add := func(stage stage, times, length int) {
		for i := range times * length {
			steps = append(steps, step{stage, (i+1)%length == 0})
		}
	}
	part := func(steps, n, others int) int { return int(math.Ceil(float64(steps*n) / float64(n+others))) }
	const meanSteps = 26
	splits := s.Components - 1
	componentSteps := min(part(meanSteps, splits, s.Classes), meanSteps-4)
	add(centreStage, 1, 1)
	add(templateStage, 2, 2)
	add(deviationStage, 1, 1)
	add(principalStage, 1, part(3, splits, 8))
	add(clusterStage, part(6, splits, 1), 1)
	add(componentStage, 1, componentSteps)
	add(offsetStage, 1, meanSteps-componentSteps)
	if s.Findings {
		add(detectorStage, 5, 1)
		add(findingStage, 1, 1)
	}
	if s.hasBlobs() {
		add(blobCountStage, 1, 2)
		add(blobStage, 1, 2)
	}
	add(effectStage, min(effects.Rank(s.Attributes), 1), 16)
	add(covarianceStage, 1, 6)
	add(localStage, 1, part(12, s.Covariances-1, 8))
	return steps
}

// latent returns the number of principal axes along which k-means works.
func (s spec) latent() int { return min(16, s.Varying) }

// layout returns the number of groups in a stage's sum, and the length of each.
func (s spec) layout(stage stage) (groups, width int) {
	switch stage {
	case templateStage:
		return s.Classes, s.terms
	case principalStage, covarianceStage:
		return 1, linalg.Triangle(s.Varying)
	case clusterStage:
		return s.Components, 2 * s.latent()
	case componentStage:
		return s.Components, s.terms
	case offsetStage:
		return s.Classes, s.terms + s.Components
	case detectorStage:
		return 1, s.Classes * s.finding().Map.Channels
	case findingStage:
		return s.Classes, s.finding().Len() + 1
	case blobCountStage:
		return s.Classes, blob.Bins(s.image())
	case blobStage:
		return s.Classes, blob.DescriptionLen(s.image(), s.Classes)
	case effectStage:
		return 1, effects.Width(s.Attributes, s.terms+s.Components)
	case localStage:
		return s.Covariances, linalg.Triangle(s.Local)
	}
	return 1, s.terms
}

// dim returns the length of the longest sum.
func (s spec) dim() (n int) {
	for _, step := range s.schedule() {
		n = max(n, clipped.Dim(s.layout(step.stage)))
	}
	return n
}
