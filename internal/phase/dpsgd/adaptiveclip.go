package dpsgd

import (
	"math"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device/numeric/fmath"
	"github.com/dploda/dploda/internal/device/numeric/optim"
	"github.com/dploda/dploda/internal/inputs/config"
)

// adaptiveClip moves the clipping norm C towards a quantile γ of the gradients'
// norms (Andrew, Thakkar, McMahan, Ramaswamy 2021, arXiv 1905.03871, section 2.1
// and algorithm 1):
//
//	C ← C·exp(−η(b − γ))
//
// where b is the released share of unclipped gradients, its noise included: C is a
// function of released values, hence public. It scales the grid of its step and
// changes neither Delta nor SigmaInt, hence no ε. There may be fewer units than
// declared: see AbsentShare.
type adaptiveClip struct {
	quantile, rate float64 // γ and η
	low, high      float64 // limits of C, public

	// adam is the optimizer if it subtracts the noise's variance from its second moment (dp-adam), and else nil. That
	// variance changes with C, so it is averaged like the squared gradients: noise is the exponentially weighted sum of
	// the steps' variances, and weight is the sum of the weights.
	adam          *optim.Adam
	beta2         float64
	noise, weight float64
}

const (
	// The clipping norm stays within a factor of clipReach of finetune.clip.
	clipReach = 0x1p20
	// mostLogStep bounds the change of log C in one step. A released share far outside [0, 1] only shows that the batch
	// is too small for the noise.
	mostLogStep = 1
)

func newAdaptiveClip(f config.Finetune, adam *optim.Adam) *adaptiveClip {
	return &adaptiveClip{
		quantile: f.AdaptiveClip.Quantile, rate: f.AdaptiveClip.LearningRate,
		low: f.Clip / clipReach, high: f.Clip * clipReach, adam: adam, beta2: f.Beta2,
	}
}

// AbsentShare returns the fraction with which a missing unit counts as clipped. Units are missing if data.nominal_size
// declares more than there are. With adaptive clipping the fraction is the target share of clipped gradients, so that
// missing units do not move the norm. If they counted as unclipped, a norm below all gradients might keep falling.
func AbsentShare(f config.Finetune) float64 {
	if f.AdaptiveClip.Quantile == 0 {
		return 0
	}
	return 1 - f.AdaptiveClip.Quantile
}

// next returns the clipping norm of the next step, given this step's norm and its released share of clipped gradients.
// Its bits are the same on every machine.
func (a *adaptiveClip) next(norm, clipped float64) float64 {
	unclipped := 1 - clipped
	step := float64(-a.rate * (unclipped - a.quantile))
	step = math.Min(math.Max(step, -mostLogStep), mostLogStep)
	return math.Min(math.Max(float64(norm*fmath.Exp(step)), a.low), a.high)
}

// correct adds the noise of a step with mechanism m to the average, and passes the new variance to adam.
func (a *adaptiveClip) correct(m plan.Mechanism) error {
	if a.adam == nil {
		return nil
	}
	s := m.NoiseStd()
	a.noise = float64(a.beta2*a.noise) + float64((1-a.beta2)*float64(s*s))
	a.weight = float64(a.beta2*a.weight) + (1 - a.beta2)
	return setNoise(a.adam, a.noise/a.weight)
}

// noiseFloor is the least second moment of dp-adam, as a share of the noise's variance. Below that, the moment minus
// the variance is mostly noise itself. Steps are thus at most 1/√noiseFloor times as large as adam's.
const noiseFloor = 0.05

// setNoise makes adam a dp-adam for noise of this variance.
func setNoise(adam *optim.Adam, variance float64) error {
	v := float32(variance)
	return adam.SetNoise(v, noiseFloor*v)
}
