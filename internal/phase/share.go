package phase

import (
	"math"

	"github.com/dploda/dploda/dp/account"
)

// Gaussian mechanisms compose exactly by adding their μ², where μ is the inverse of the noise multiplier of one
// release on all units (Dong, Roth and Su 2022). So shares of μ² add up at every ε, which shares of ε do not.

// ReleasedNoise is the noise multiplier that a learner sees in one release on all units that costs epsilon.
func (r *Run) ReleasedNoise(epsilon float64) (float64, error) {
	noise, err := r.Calibrate(epsilon, 1)
	return noise * r.ExcessNoise(), err
}

// MuSquared returns the μ² of the Gaussian mechanism that costs epsilon.
func (r *Run) MuSquared(epsilon float64) (float64, error) {
	noise, err := r.Calibrate(epsilon, 1)
	return 1 / (noise * noise), err
}

// ShareEpsilon converts a phase's share of μ² into the ε that the phase costs by itself. The share is of what is left
// of the run's μ² after the phases in r.Fixed.
func (r *Run) ShareEpsilon(share float64) (float64, error) {
	const least = 0.01 // of the total, even if r.Fixed takes all; the run then says which phase to make cheaper
	const most = 0.99  // the limit of all shares together; a script may raise one share and keep init's others
	total, err := r.MuSquared(r.Spec.Privacy.Epsilon)
	left := total
	for i := 0; i < len(r.Fixed) && err == nil; i++ {
		var own float64
		own, err = r.MuSquared(r.Fixed[i])
		left -= own
	}
	if err != nil {
		return 0, err
	}
	share /= max(1, r.shares()/most)
	whole := account.Event{SampleRate: 1, NoiseMultiplier: 1 / math.Sqrt(share*max(left, least*total)), Steps: 1}
	g, err := account.Epsilon([]account.Event{whole}, r.Spec.Privacy.Delta, r.Adjacency())
	return g.Epsilon, err
}

// shares is the sum of the config's shares of μ².
func (r *Run) shares() (sum float64) {
	if m := r.Spec.Mixture; m.Current() {
		sum += m.Share
	}
	if g := r.Spec.Guide; g.Current() {
		sum += g.Share + g.LinearShare
	}
	if r.Spec.Regions != nil {
		sum += r.Spec.Regions.Share
	}
	return sum
}
