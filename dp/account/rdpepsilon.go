package account

import (
	"math"
	"slices"
)

// RDPEpsilon returns the ε that the Rényi divergences of the events prove at δ,
// and the order that proves it. ε is +Inf if no order proves any. It is the
// cross-check of Epsilon, which is lower.
func RDPEpsilon(events []Event, delta float64, a Adjacency) (epsilon, order float64, err error) {
	if err := validateDelta(delta); err != nil {
		return 0, 0, err
	}
	c, err := merge(events, a)
	if err != nil {
		return 0, 0, err
	}
	// Divergences grow with the order, so that of a lower order rules most orders out without their integrals.
	// Whole orders are cheap, and come first.
	sum, least := slices.Repeat(curve{math.Inf(1)}, len(orders)), math.Inf(1)
	for _, whole := range []bool{true, false} {
		var lower float64
		for i, order := range orders {
			if bound, _ := convert(orders[i:i+1], curve{lower}, delta); bound <= least && (order == math.Trunc(order)) == whole {
				sum[i] = c.divergence(order, a)
				proved, _ := convert(orders[i:i+1], sum[i:], delta)
				least = min(least, proved)
			}
			if !math.IsInf(sum[i], 1) {
				lower = sum[i] * (1 - 100*inflation)
			}
		}
	}
	epsilon, order = convert(orders, sum, delta)
	return epsilon, order, nil
}

// curve is a Rényi divergence at each of orders.
type curve []float64

// divergence returns the composition's Rényi divergence of one order.
func (c composition) divergence(order float64, a Adjacency) float64 {
	if c.unnoised {
		return math.Inf(1)
	}
	sum := order / 2 * c.mu2
	for i, k := range c.mechanisms {
		sum += float64(c.counts[i]) * answers.recall([]any{k, order, a}, func() float64 { return rdp(k.q, k.sigma, order, a) })
	}
	return sum
}

// convert returns the least ε at δ of divergences at the given orders.
//
// At one order it is Proposition 12 of Canonne, Kamath, Steinke 2020,
//
//	ε = ε(α) + log((α-1)/α) - log(δα)/(α-1),
//
// or zero where the total variation distance is at most δ, by Bretagnolle and
// Huber: TV ≤ √(1-exp(-KL)), and the Kullback-Leibler divergence is at most ε(α).
func convert(orders []float64, c curve, delta float64) (epsilon, order float64) {
	epsilon, order = math.Inf(1), orders[0]
	for i, a := range orders {
		d := c[i]
		e := math.Max(0, d+math.Log1p(-1/a)-math.Log(delta*a)/(a-1))
		if -math.Expm1(-d) <= delta*delta*(1-inflation) {
			e = 0
		}
		if e < epsilon {
			epsilon, order = e, a
		}
	}
	return epsilon * (1 + inflation), order
}
