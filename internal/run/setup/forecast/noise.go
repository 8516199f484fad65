// Package forecast estimates a run before any private image is opened: its noise against the
// signal, its time and its memory. What the figures mean: docs/planning.md.
package forecast

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/run/runplan"
)

// Noise is the noise's norm over the largest norm that the signal can have. With
// noise multiplier σ, d trained parameters and expected batch B, a step releases
//
//	Σ clip(g_i) + N(0, (σC)² I_d),  ‖Σ clip(g_i)‖ ≤ B·C,  E‖noise‖ ≈ σ·C·√d.
//
// It is the same in a coordinate: noise of σC/B in the mean, where a clipped gradient
// that is spread evenly has C/√d.
type Noise struct {
	Step float64 `json:"step"` // σ√d/B
	// Momentum is Step after the optimizer's first moment: times √((1−β₁)/(1+β₁)).
	Momentum float64 `json:"momentum"`
	// Run is the same figure for all T steps together: Step/√T.
	Run float64 `json:"run"`
	// Least is the least that Run can be with this ε, N and d, that of one step on
	// all N: no choice of batch and steps helps beyond it.
	Least float64 `json:"least"`
}

// MinNoise is Noise.Least of a calibrated plan.
func MinNoise(r *runplan.Plan) (float64, error) {
	once, err := account.Calibrate(r.Spec.Privacy.Epsilon, r.Spec.Privacy.Delta, 1, 1, domain.Granted(r.Auxiliary()), r.Adjacency())
	return once * r.ExcessNoise() * math.Sqrt(float64(r.Dim())) / float64(r.Spec.Nominal()), err
}

// NoiseOf is a mechanism's; momentum is β₁.
func NoiseOf(m plan.Mechanism, momentum float64) Noise {
	m = m.Total()
	batch := m.Divisor
	step := float64(m.SigmaInt) * m.GridUnit() / m.ClipNorm * math.Sqrt(float64(m.GradientDim())) / batch
	return Noise{Step: step, Momentum: step * math.Sqrt((1-momentum)/(1+momentum)), Run: step / math.Sqrt(float64(m.Steps))}
}

// MaxSteps bounds the search for the steps that fit.
const MaxSteps = 1_000_000

// StepsAt is how many steps with the noise multiplier sigma fit into the budget
// beside the other phases, reserves included.
func StepsAt(r *runplan.Plan, sigma float64) (int, error) {
	m := r.Training()
	meter, err := account.NewMeter(r.Spec.Privacy.Delta, r.Adjacency())
	if err != nil {
		return 0, err
	}
	fixed := domain.Granted(r.Auxiliary())
	exceeds := func(steps int) bool {
		g, failed := meter.Epsilon(append(slices.Clone(fixed), account.Event{
			SampleRate: m.SampleRate(), NoiseMultiplier: sigma, Steps: steps + plan.DefaultReserve(steps),
		}))
		err = cmp.Or(err, failed)
		return err != nil || g.Epsilon > r.Spec.Privacy.Epsilon
	}
	lo, hi := 0, 1
	for ; hi <= MaxSteps && !exceeds(hi); hi *= 2 { // many steps take long to account
		lo = hi
	}
	lo += sort.Search(hi-lo-1, func(i int) bool { return exceeds(lo + 1 + i) })
	return min(lo, MaxSteps), err
}
