package account

import (
	"math"
	"sort"
)

// MaxMargin is the largest result of Margin.
const MaxMargin = 1.0 / 32

// maxHalvings of MaxMargin lead to the smallest margin that rounding does not blur.
const maxHalvings = 24

// fineDiscretization is how much of ε Margin's lattice may cost. Noise is calibrated on a coarser
// lattice, whose pessimism is thus found again as a margin.
const fineDiscretization = discretization / 25

// Margin returns the largest power of two m ≤ MaxMargin for which the events are proved to be
// (ε, (1−m)·δ)-DP, or zero.
func Margin(events []Event, epsilon, delta float64, a Adjacency) (float64, error) {
	m, err := NewMeter(delta*(1-MaxMargin), a)
	if err != nil {
		return 0, err
	}
	c, err := merge(events, a)
	if err != nil {
		return 0, err
	}
	return answers.recall([]any{"margin", events, epsilon, delta, a}, func() float64 {
		if m.epsilon(c) <= epsilon {
			return MaxMargin
		}
		m.tolerance = fineDiscretization
		clear(m.curves)
		halvings := sort.Search(maxHalvings+1, func(halvings int) bool {
			m.delta = delta * (1 - math.Ldexp(MaxMargin, -halvings)) // the spectra serve every δ
			return m.epsilon(c) <= epsilon
		})
		if halvings > maxHalvings {
			return 0
		}
		return math.Ldexp(MaxMargin, -halvings)
	}), nil
}
