package score

import (
	"math"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase"
)

// A budget is the ε that the score costs by itself, and the number of releases that it averages.
type budget struct {
	epsilon  float64
	steps    int
	parallel bool
}

func inSequence(c *config.Score) budget { return budget{c.Epsilon, 1, false} }

// inParallel stays a little below the run's ε, so that no rounding exceeds it. Beside four releases, the spare
// charge takes a fifth of μ² rather than half.
func inParallel(r *phase.Run) budget { return budget{0.98 * r.Spec.Privacy.Epsilon, 4, true} }

func budgetOf(r *phase.Run) budget {
	if r.Spec.Score.Parallel && r.Spec.ParallelObstacle() == "" {
		return inParallel(r)
	}
	return inSequence(r.Spec.Score)
}

// inSequenceEpsilon is what the score takes from the other phases.
func inSequenceEpsilon(r *phase.Run) float64 {
	if r.Spec.Score == nil || budgetOf(r).parallel {
		return 0
	}
	return r.Spec.Score.Epsilon
}

func (b budget) noiseMultiplier(r *phase.Run) (float64, error) {
	return r.Calibrate(b.epsilon, b.steps+phase.SmallReserve)
}

// sigma is the noise of the releases' mean. It is infinite where none can be calibrated.
func (b budget) sigma(r *phase.Run) float64 {
	z, err := b.noiseMultiplier(r)
	if err != nil {
		return math.Inf(1)
	}
	_, norm := layout(r)
	if r.Spec.SharesScore() {
		z *= r.ExcessNoise()
	}
	return z * norm / math.Sqrt(float64(b.steps))
}

// remainingNoise is the noise in the totals of the sites that remain, over that in the totals of all:
// √(K′/h′) / √(K/h), with K′ = K − g and h′ = max(1, h − g) once g sites are left out.
func remainingNoise(r *phase.Run) float64 {
	if !r.Spec.SharesScore() {
		return 1
	}
	s := r.Spec.Sites
	gone := len(s.Without)
	return math.Sqrt(float64(len(s.Roster)-gone)/float64(max(1, s.Trusted-gone))) / r.ExcessNoise()
}
