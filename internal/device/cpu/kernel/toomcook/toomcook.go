// Package toomcook derives the one-dimensional transforms of Winograd's minimal filtering with
// three taps (Lavin, Gray 2015, arXiv 1509.09308) from their points, as short programs. The
// assembly is generated from a program and the portable kernel interprets it, so both round alike.
//
// The points are 0, pairs ±p, and ∞; position i of a transformed tile belongs to the i-th. Only
// the last pixel of a tile depends on ∞ and only the first on 0. So a tile may leave out one or
// both, and tiles of three sizes share their transformed weights.
package toomcook

import "slices"

// A Cut is a tile's side: so many Pixels of the result, by some of so many Points.
type Cut struct{ Points, Pixels int }

// Cuts lists the cuts that have programs.
var Cuts = [...]Cut{{8, 6}, {8, 5}, {8, 4}, {6, 4}, {6, 3}}

// MostPoints is the largest number of positions of a cut.
const MostPoints = 8

// First is the first position that the cut uses.
func (c Cut) First() int { return max(0, c.Points-3-c.Pixels) }

// Positions is how many it uses.
func (c Cut) Positions() int { return c.Pixels + 2 }

// pairs are the p of ±p. Powers of two keep all factors exact but those of the weights.
func (c Cut) pairs() []float64 { return []float64{1, 2, 0.5}[:c.Points/2-1] }

// One is the position of the point 1. What is added there is added to every pixel of the result,
// and the transform of a gradient has there the sum of its pixels.
const One = 1

// A Transform is one of the matrices of y = Aᵀ[(G g) ⊙ (Bᵀ d)], or the transpose of one.
type Transform int

const (
	Input          Transform = iota // Bᵀ
	OutputGradient                  // A
	Weights                         // G
	Output                          // Aᵀ
	WeightGradient                  // Gᵀ
	Transforms                      // their number
)

// Back reports whether t leads from positions to pixels or taps.
func (t Transform) Back() bool { return t >= Output }

// Program is t for the pixels and positions of a cut, each numbered from 0.
func (t Transform) Program(c Cut) Program {
	const taps = 3
	pixels, unit := c.Points-2, slices.Repeat([]float64{1}, c.Points)
	positions, used := span{c.First(), c.Positions()}, span{c.First(), c.Pixels}
	switch t {
	case Input:
		return input(c).restricted(positions, positions)
	case OutputGradient:
		return evaluation(c, pixels, unit).restricted(used, positions)
	case Weights:
		return evaluation(c, taps, lagrange(c)).restricted(span{0, taps}, positions)
	case Output:
		return moments(c, pixels, unit).restricted(positions, used)
	}
	return moments(c, taps, lagrange(c)).restricted(positions, span{0, taps})
}

// vanishing returns the coefficients of Π(z - p²) over the pairs but one, the lowest first.
func vanishing(pairs []float64, but int) []float64 {
	poly := []float64{1}
	for i, p := range pairs {
		if i == but {
			continue
		}
		poly = slices.Insert(poly, 0, 0)
		for k := range len(poly) - 1 {
			poly[k] -= float64(p * p * poly[k+1])
		}
	}
	return poly
}

// lagrange returns for each point the reciprocal of the product of its distances to the others.
func lagrange(c Cut) []float64 {
	scales := []float64{1 / vanishing(c.pairs(), -1)[0]}
	for _, p := range c.pairs() {
		product := 2 * p * p
		for _, q := range c.pairs() {
			if q != p {
				product *= float64(p*p) - float64(q*q)
			}
		}
		scales = append(scales, 1/product, 1/product)
	}
	return append(scales, 1)
}

// input applies, for each point, the polynomial that vanishes at all others.
func input(c Cut) Program {
	p := Program{Inputs: c.Points}
	alternate := func(poly []float64, first int) (s Sum) {
		for k, factor := range poly {
			s = append(s, Term{float32(factor), first + 2*k})
		}
		return s
	}
	all := vanishing(c.pairs(), -1)
	p.output(alternate(all, 0))
	for i, point := range c.pairs() {
		others := vanishing(c.pairs(), i)
		p.outputPair(p.value(alternate(others, 2)), p.value(alternate(others, 1)), point)
	}
	p.output(alternate(all, 1))
	return p
}

// evaluation takes the n coefficients of a polynomial to its values at the points, scaled.
func evaluation(c Cut, n int, scales []float64) Program {
	p := Program{Inputs: n}
	p.output(Sum{{float32(scales[0]), 0}})
	for i, point := range c.pairs() {
		var parts [2]Sum // even and odd
		factor := scales[1+2*i]
		for k := range n {
			parts[k%2] = append(parts[k%2], Term{float32(factor), k})
			if k%2 == 1 {
				factor *= point * point
			}
		}
		p.outputPair(p.value(parts[0]), p.value(parts[1]), point)
	}
	p.output(Sum{{1, n - 1}})
	return p
}

// moments is the transpose of evaluation.
func moments(c Cut, n int, scales []float64) Program {
	p := Program{Inputs: c.Points}
	results := make([]Sum, n)
	for i, point := range c.pairs() {
		plus, minus := 1+2*i, 2+2*i
		parts := [2]int{p.value(Sum{{1, plus}, {1, minus}}), p.value(Sum{{1, plus}, {-1, minus}})}
		factor := scales[plus]
		for k := range results {
			results[k] = append(results[k], Term{float32(factor), parts[k%2]})
			factor *= point
		}
	}
	results[0] = append(results[0], Term{float32(scales[0]), 0})
	results[n-1] = append(results[n-1], Term{1, c.Points - 1})
	for _, s := range results {
		p.output(s)
	}
	return p
}
