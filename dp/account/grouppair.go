package account

import (
	"math"
	"sort"
)

// groupPair is the dominating pair (P, Q) of one step for several units together (docs/mechanism.md, "Several
// units"). With φ the density of N(0, σ²), and i and j the numbers of sampled units on either side,
//
//	P = E φ(y-i),  Q = E φ(y+j).
//
// The privacy loss log(P/Q) increases with y.
type groupPair struct {
	sigma float64
	// inP and inQ hold the logarithms of the probabilities of i and j.
	inP, inQ []float64
	// reach bounds |y| wherever a mass is followed, and the losses at -reach and at reach are leastLoss and mostLoss.
	reach, leastLoss, mostLoss float64
	// rounding bounds the error of a loss, and the relative error of a density.
	rounding float64
}

// farthest is a distance in standard deviations beyond which the mass of a Gaussian is below any float64.
const farthest = 40

func newGroupPair(d direction, step sampledGaussian, units int) *groupPair {
	nobody := []float64{0}
	sampled := logBinomial(units, step.q)
	p := &groupPair{sigma: step.sigma, inP: sampled, inQ: sampled}
	switch d {
	case removing:
		p.inQ = nobody
	case adding:
		p.inP = nobody
	}
	k := float64(units)
	p.reach = k + farthest*p.sigma
	p.leastLoss = p.loss(-p.reach)
	p.mostLoss = p.loss(p.reach)
	// Losses and densities are made of a few terms, none larger than this, and each right to a few units in its last place.
	largest := k*(1+math.Log(k)-math.Log(step.q)-math.Log1p(-step.q)) + math.Pow((p.reach+k)/p.sigma, 2)
	p.rounding = 0x1p-46 * largest
	return p
}

// logBinomial returns, for each i up to n, the logarithm of the probability that i of n units are sampled at rate q.
func logBinomial(n int, q float64) []float64 {
	logFactorial := func(i int) float64 {
		value, _ := math.Lgamma(float64(i + 1))
		return value
	}
	logs := make([]float64, n+1)
	for i := range logs {
		ways := logFactorial(n) - logFactorial(i) - logFactorial(n-i)
		logs[i] = ways + float64(i)*math.Log(q) + float64(n-i)*math.Log1p(-q)
	}
	return logs
}

// logRatio returns log(E φ(y-i) / φ(y)) for the given distribution of i, and its derivative in y.
func (p *groupPair) logRatio(logProbabilities []float64, y float64) (value, slope float64) {
	if len(logProbabilities) == 1 { // nobody is sampled
		return 0, 0
	}
	precision := 1 / (p.sigma * p.sigma)
	term := func(i int) float64 {
		shift := float64(i)
		return logProbabilities[i] + shift*(y-shift/2)*precision
	}
	// The terms are concave in i.
	peak := sort.Search(len(logProbabilities)-1, func(i int) bool { return term(i+1) <= term(i) })
	most := term(peak)
	sum := 1.0
	shifts := float64(peak)
	for _, step := range []int{1, -1} {
		for i := peak + step; i >= 0 && i < len(logProbabilities); i += step {
			x := term(i) - most
			if x <= absorbed {
				break
			}
			weight := math.Exp(x)
			sum += weight
			shifts += weight * float64(i)
		}
	}
	return most + math.Log(sum), shifts / sum * precision
}

// lossAndSlope returns the privacy loss at y, and its derivative.
func (p *groupPair) lossAndSlope(y float64) (loss, slope float64) {
	with, rise := p.logRatio(p.inP, y)
	without, fall := p.logRatio(p.inQ, -y)
	return with - without, rise + fall
}

func (p *groupPair) loss(y float64) float64 {
	loss, _ := p.lossAndSlope(y)
	return loss
}

// mostNewtonSteps is the number of steps after which inverse only bisects, which always ends.
const mostNewtonSteps = 50

func (p *groupPair) inverse(l float64) float64 {
	switch {
	case l <= p.leastLoss:
		return math.Inf(-1)
	case l >= p.mostLoss:
		return math.Inf(1)
	}
	lo, hi := -p.reach, p.reach
	y := 0.0
	for step := 0; lo < y && y < hi; step++ {
		loss, slope := p.lossAndSlope(y)
		if math.Abs(loss-l) <= p.rounding/4 {
			break
		}
		if loss < l {
			lo = y
		} else {
			hi = y
		}
		y -= (loss - l) / slope
		if step >= mostNewtonSteps || !(lo < y && y < hi) {
			y = lo + (hi-lo)/2
		}
	}
	return y
}

// logBeyond returns the logarithm of P's mass above y if side is 1, and below y if it is -1.
func (p *groupPair) logBeyond(y, side float64) float64 {
	sum := math.Inf(-1)
	for i, logProbability := range p.inP {
		sum = logAdd(sum, logProbability+logTail(side*(y-float64(i))/p.sigma))
	}
	return sum
}

func (p *groupPair) logAbove(y float64) float64 { return p.logBeyond(y, 1) }

func (p *groupPair) below(y float64) float64 { return math.Exp(p.logBeyond(y, -1)) }

func (p *groupPair) bounds(logMass float64) (lo, hi float64) {
	least := -bisect(-p.reach, p.reach, func(y float64) bool { return p.logBeyond(-y, -1) <= logMass })
	most := bisect(-p.reach, p.reach, func(y float64) bool { return p.logAbove(y) <= logMass })
	return least, most
}

// nodes has the error bound of pair.nodes, since its scale suits the farthest Gaussian of P and Q.
func (p *groupPair) nodes(a, b float64, visit func(mass, loss float64)) {
	scale := func(y float64) float64 {
		distance := max(float64(len(p.inP))-y, y+float64(len(p.inQ)))
		return 1 / (distance/(p.sigma*p.sigma) + 1/p.sigma)
	}
	integrate(a, b, scale, p.weigh(visit))
}

// outline takes panels of three standard deviations. There are far fewer of them than nodes takes for many units.
func (p *groupPair) outline(a, b float64, visit func(mass, loss float64)) {
	integrate(a, b, func(float64) float64 { return 3 * p.sigma }, p.weigh(visit))
}

// weigh returns a function that gives a node of a quadrature rule to visit, with its part of P's mass and its loss.
func (p *groupPair) weigh(visit func(mass, loss float64)) func(y, weight float64) {
	return func(y, weight float64) {
		with, _ := p.logRatio(p.inP, y)
		without, _ := p.logRatio(p.inQ, -y)
		density := math.Exp(with-y*y/(2*p.sigma*p.sigma)) / (p.sigma * math.Sqrt(2*math.Pi))
		visit(weight*density, with-without)
	}
}
