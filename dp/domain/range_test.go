package domain

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// setting is what the accountant sees of a config.
type setting struct {
	epsilon, delta     float64
	size, batch, steps int
	adjacency          account.Adjacency
	// share is how much of ε a phase on all units takes alone, as a mixture does.
	share float64
}

// randomSetting draws each value log-uniformly from all that a private run may have.
func randomSetting(r *rand.Rand) setting {
	between := func(least, most float64) float64 { return least * math.Pow(most/least, r.Float64()) }
	s := setting{epsilon: between(0.01, 1000), size: int(between(2, 1e8)), steps: int(between(1, 1e6))}
	if r.IntN(2) == 0 { // few steps have little noise, and heavy tails
		s.steps = int(between(1, 30))
	}
	s.delta = between(account.LeastDelta, 1/float64(s.size))
	s.batch = int(between(1, float64(s.size+1)))
	s.adjacency = account.Adjacency(r.IntN(2))
	s.share = float64(r.IntN(2)) * between(0.01, 0.9)
	return s
}

// check asks what a run does: for its noise, and for its ε after the first step, the last, and all of its reserve.
func (s setting) check() error {
	var fixed []account.Event
	if s.share > 0 {
		sigma, err := account.Calibrate(s.share*s.epsilon, s.delta, 1, 1, nil, s.adjacency)
		if err != nil {
			return err
		}
		fixed = []account.Event{{SampleRate: 1, NoiseMultiplier: sigma, Steps: 1}}
	}
	q, all := float64(s.batch)/float64(s.size), s.steps+plan.DefaultReserve(s.steps)
	sigma, err := account.Calibrate(s.epsilon, s.delta, q, all, fixed, s.adjacency)
	if err != nil {
		return err
	}
	for _, steps := range []int{1, s.steps, all} {
		g, err := account.Epsilon(append(fixed, account.Event{SampleRate: q, NoiseMultiplier: sigma, Steps: steps}), s.delta, s.adjacency)
		if err != nil || !(g.Epsilon >= 0 && g.Epsilon <= s.epsilon) {
			return fmt.Errorf("%d steps at σ %v cost ε %v: %w", steps, sigma, g.Epsilon, err)
		}
	}
	return nil
}

func TestTheAccountantAnswersEverySetting(t *testing.T) {
	t.Parallel()
	settings := []setting{{epsilon: 10, delta: 1e-5, size: 2000, batch: 16, steps: 1}}
	r, n := rand.New(rand.NewPCG(1, 2)), 6
	if testtier.Full(t) {
		n = 60
		for _, epsilon := range []float64{0.01, 1000} { // the corners
			for _, batch := range []int{1, 5e7} {
				for _, steps := range []int{1, 1e6} {
					settings = append(settings, setting{epsilon: epsilon, delta: account.LeastDelta, size: 1e8, batch: batch, steps: steps})
				}
			}
		}
	}
	for range n {
		settings = append(settings, randomSetting(r))
	}
	for _, s := range settings {
		if err := s.check(); err != nil {
			t.Errorf("%+v: %v", s, err)
		}
	}
}
