package account

import (
	"math"
	"slices"
)

// A supply of steps dominates a demand up to a slack η if, in both directions and for all γ,
//
//	H_γ(demand) ≤ H_γ(supply) + η.
//
// Taking the demand's steps in place of the supply's then adds at most η to any δ, whenever that is
// decided: see docs/mechanism.md, "The budget rule".

// Gaussian returns the event of one Gaussian mechanism whose means lie √mu2 standard deviations apart.
func Gaussian(mu2 float64, a Adjacency) Event {
	if mu2 <= 0 {
		return Event{}
	}
	return Event{SampleRate: 1, NoiseMultiplier: a.sensitivity() / math.Sqrt(mu2), Steps: 1}
}

// Slack returns an upper bound on the least slack up to which supply dominates demand.
func Slack(demand, supply []Event, a Adjacency) (float64, error) {
	c, err := newComparison(demand, supply, a)
	if err != nil {
		return 0, err
	}
	return answers.recall([]any{"slack", demand, supply, a}, func() float64 { return c.slack(0, 0) }), nil
}

// Surplus returns the largest μ² of a Gaussian mechanism that can join demand while supply dominates
// both up to the slack. It is rounded down, and zero if supply does not dominate demand alone.
func Surplus(demand, supply []Event, slack float64, a Adjacency) (float64, error) {
	c, err := newComparison(demand, supply, a)
	if err != nil {
		return 0, err
	}
	return answers.recall([]any{"surplus", demand, supply, slack, a}, func() float64 {
		fits := max(0, c.supply.mu2-c.demand.unsampled*(1+2*gaussianRounding))
		if len(c.demand.mechanisms)+len(c.supply.mechanisms) == 0 {
			return fits
		}
		tooMuch := c.supply.mu2 + 2*c.supply.sampled()[0].variance() - c.demand.mu2
		return narrow(fits, max(fits, tooMuch), func(mu2 float64) bool { return c.slack(mu2, 0) <= slack })
	}), nil
}

// Price returns the least μ² of a Gaussian mechanism that dominates each of the demands in turn, up to
// the slack for each, where a Gaussian mechanism is what one demand leaves to the next. It is rounded up.
func Price(demands [][]Event, slack float64, a Adjacency) (mu2 float64, err error) {
	var c *comparison
	for i, demand := range slices.Backward(demands) {
		if c == nil || !slices.Equal(demand, demands[i+1]) {
			if c, err = newComparison(demand, nil, a); err != nil {
				return 0, err
			}
		}
		rest := mu2
		fits := func(mu2 float64) bool { return c.slack(rest, mu2) <= slack }
		enough := c.demand.unsampled * (1 + 2*gaussianRounding)
		for part := c.demand.mu2 + 2*c.demand.sampled()[0].variance(); part > 0 && part < enough; part *= 4 {
			if fits(rest + part) {
				enough = part
			}
		}
		mu2 = narrow(rest+enough, rest+c.demand.mu2, fits)
	}
	return mu2, nil
}

// narrow moves good toward bad as far as holds allows, to within 2⁻¹³ of their distance.
func narrow(good, bad float64, holds func(float64) bool) float64 {
	for i := 0; i < 13 && good != bad; i++ {
		if middle := (good + bad) / 2; holds(middle) {
			good = middle
		} else {
			bad = middle
		}
	}
	return good
}

const (
	// gaussianRounding covers the rounding errors in a sum of μ².
	gaussianRounding = 1e-12
	// maxCommonMu2 is how much of the μ² on both sides is compared. The rest cancels, since
	// domination is preserved under composition, and so losses stay below maxLoss.
	maxCommonMu2 = 100
)

// side is one of two compositions that are compared.
type side struct {
	composition
	unsampled  float64 // the μ² of all steps if none took a sample, which dominates them
	directions []direction
	bound      func(pair) histogram
	histograms []histogram // of the sampled steps, for each direction; see sampled
}

// sampled returns the histograms of the sampled steps.
func (s *side) sampled() []histogram {
	if s.histograms == nil {
		s.histograms = make([]histogram, len(s.directions))
		for i, d := range s.directions {
			for j, k := range s.mechanisms {
				s.histograms[i] = s.histograms[i].compose(s.bound(pair{d, k.q, k.sigma}).power(s.counts[j]))
			}
		}
	}
	return s.histograms
}

// beside returns the histograms of the sampled steps together with a Gaussian mechanism.
func (s *side) beside(mu2 float64) []histogram {
	all := slices.Clone(s.sampled())
	if mu2 > 0 {
		gaussian := s.bound(pair{removing, 1, 1 / math.Sqrt(mu2)})
		for i := range all {
			all[i] = all[i].compose(gaussian)
		}
	}
	return all
}

// comparison holds a demand against a supply.
type comparison struct {
	demand, supply side
	tests          []tests // on the supply, for each direction
	testedMu2      float64 // the Gaussian part of that supply
}

func newComparison(demand, supply []Event, a Adjacency) (*comparison, error) {
	// merge overstates steps with weak noise, which a supply must not be.
	supply = slices.DeleteFunc(slices.Clone(supply), func(e Event) bool {
		return e.NoiseMultiplier == 0 || e.SampleRate < 1 && e.NoiseMultiplier < weakNoise
	})
	c := &comparison{
		demand: side{directions: a.directions(), bound: pair.upper},
		supply: side{directions: a.directions(), bound: pair.lower},
	}
	var err error
	if c.demand.composition, err = merge(demand, a); err != nil {
		return nil, err
	}
	if c.supply.composition, err = merge(supply, a); err != nil {
		return nil, err
	}
	c.demand.unsampled = c.demand.mu2
	for i, k := range c.demand.mechanisms {
		c.demand.unsampled += float64(c.demand.counts[i]) * math.Pow(a.sensitivity()/k.sigma, 2)
	}
	if c.demand.unnoised {
		c.demand.mu2 = math.Inf(1)
		c.demand.unsampled = math.Inf(1)
	}
	return c, nil
}

// slack computes Slack with a further Gaussian mechanism on either side, each given by its μ².
func (c *comparison) slack(demanded, supplied float64) float64 {
	supplied += c.supply.mu2
	if (demanded+c.demand.unsampled)*(1+gaussianRounding) <= supplied {
		return 0
	}
	demanded = (demanded + c.demand.mu2) * (1 + gaussianRounding)
	common := max(0, min(demanded, supplied)-maxCommonMu2)
	demanded -= common
	supplied = min(supplied-common, 2*maxLoss)
	if demanded > 2*maxLoss {
		return 1
	}
	if c.tests == nil || c.testedMu2 != supplied {
		c.tests = nil
		c.testedMu2 = supplied
		for _, lower := range c.supply.beside(supplied) {
			c.tests = append(c.tests, newTests(lower))
		}
	}
	// The other direction covers γ < 1, by H_γ(P‖Q) = 1 − γ + γ·H_{1/γ}(Q‖P).
	var worst float64
	for i, upper := range c.demand.beside(demanded) {
		worst = max(worst, gap(upper, c.tests[i]))
	}
	return min(1, worst)
}
