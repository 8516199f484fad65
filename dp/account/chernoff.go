package account

import "math"

// moments is the cumulant generating function of a composition's privacy loss,
// before any lattice: K(s) = log E_P[e^(s·loss)], with the tails cut off.
type moments struct {
	steps []step
	atoms [][]atom // of each step
}

type atom struct{ logMass, loss float64 }

func newMoments(steps []step, logMass []float64) moments {
	m := moments{steps, make([][]atom, len(steps))}
	for i, s := range steps {
		lo, hi := s.bounds(logMass[i])
		s.outline(lo, hi, func(mass, loss float64) {
			if mass > 0 {
				m.atoms[i] = append(m.atoms[i], atom{math.Log(mass), loss})
			}
		})
	}
	return m
}

// absorbed is the logarithm of a term that changes no bit of a sum of one or more:
// below half a unit in the last place.
const absorbed = -38

// lost is the logarithm of a term so small that cumulant skips it, since the largest term of its sum is one. With a
// large s nearly all terms are that small.
const lost = -100

// cumulant returns K(s). Most of the accountant's time is spent here.
func (m moments) cumulant(s float64) float64 {
	var sum float64
	for i, step := range m.steps {
		most := math.Inf(-1)
		for _, a := range m.atoms[i] {
			if x := a.logMass + s*a.loss; x > most {
				most = x
			}
		}
		var moment float64
		for _, a := range m.atoms[i] {
			if x := a.logMass + s*a.loss - most; !(x < lost || x < absorbed && moment >= 1) {
				moment += math.Exp(x)
			}
		}
		sum += step.count * (most + math.Log(moment))
	}
	return sum
}

// mean returns the mean of the composed loss.
func (m moments) mean() float64 {
	var sum float64
	for i, step := range m.steps {
		for _, a := range m.atoms[i] {
			sum += step.count * math.Exp(a.logMass) * a.loss
		}
	}
	return sum
}

// The exponents that chernoff tries.
const leastExponent, mostExponent = 1e-4, 1e8

// chernoff returns the least bound (K(s) - logProbability)/s on what the loss
// exceeds with that probability, and its s. The bound is quasiconvex in s, as K
// is convex.
func (m moments) chernoff(logProbability float64) (bound, s float64) {
	return minimize(leastExponent, mostExponent, func(s float64) float64 { return (m.cumulant(s) - logProbability) / s })
}

// below returns what the loss falls below with at most that probability, by the
// same bound.
func (m moments) below(logProbability float64) float64 {
	bound, _ := minimize(leastExponent, mostExponent, func(s float64) float64 { return (m.cumulant(-s) - logProbability) / s })
	return -bound
}

// minimize returns the minimum of a quasiconvex function of s > 0, and where it is.
func minimize(from, to float64, f func(s float64) float64) (least, s float64) {
	const ratio = 0.618
	at := func(logS float64) float64 { return f(math.Exp(logS)) }
	a, d := math.Log(from), math.Log(to)
	b, c := d-ratio*(d-a), a+ratio*(d-a)
	fb, fc := at(b), at(c)
	for d-a > 0.05 {
		if fb < fc {
			d, c, fc = c, b, fb
			b = d - ratio*(d-a)
			fb = at(b)
		} else {
			a, b, fb = b, c, fc
			c = a + ratio*(d-a)
			fc = at(c)
		}
	}
	if fb < fc {
		return fb, math.Exp(b)
	}
	return fc, math.Exp(c)
}

// tilting chooses the tilt and the width of the window in which ε is sought. Mass outside the window wraps around
// into it, and must stay below the probability exp(logPart). Mass from below arrives smaller by the factor
// e^(-tilt·width), and mass from above larger by the same factor. So P(loss > ε + width) must be smaller by that
// factor, which Chernoff's bound ensures.
//
// The tilt best puts the mean of the composed loss at ε, and gives the smallest rounding errors. With heavy tails,
// a smaller tilt allows a narrower window. Such a tilt is taken if tolerable accepts its rounding errors, which are
// charged to δ.
func (m moments) tilting(best, epsilon, lowest, top, logPart float64, tolerable func(tilt float64) bool) (tilt, width float64) {
	for t, i := best, 0; i < 7; t, i = t*0.75, i+1 {
		least := math.Min(-logPart/t, top-lowest)
		if i > 0 && (least >= width || !tolerable(t)) {
			continue // before the search below, which costs far more
		}
		above, _ := minimize(t*1.01, math.Max(mostExponent, t*2), func(s float64) float64 {
			return (m.cumulant(s) - s*epsilon - logPart) / (s - t)
		})
		if w := math.Max(above, least); i == 0 || w < width {
			tilt, width = t, w
		}
	}
	return tilt, width
}
