package account

import "math"

// A fully adaptive Rényi filter keeps the sum of divergences of one fixed order
// below a limit (Feldman, Zrnic 2021, arXiv 2008.11193, Section 4). This file
// has its two numbers: what one step costs, and what (ε, δ) allows.

// Divergence returns an upper bound on the Rényi divergence of order > 1 of one
// step, in nats, between the outputs on neighbouring data sets; +Inf without
// noise.
func Divergence(sampleRate, noiseMultiplier, order float64, a Adjacency) float64 {
	return rdp(sampleRate, noiseMultiplier, order, a)
}

// FilterLimit returns the largest sum of divergences of the given order that
// implies (ε, δ), by Proposition 12 of Canonne, Kamath, Steinke 2020; 0 if none
// does. It is rounded down.
func FilterLimit(epsilon, delta, order float64) float64 {
	offset := math.Log1p(-1/order) - math.Log(delta*order)/(order-1)
	return math.Max(0, epsilon*(1-2*inflation)-offset-2*inflation*math.Abs(offset))
}
