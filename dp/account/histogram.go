package account

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"
)

const (
	// tailMass is the mass that a histogram drops at either end, each time that it is trimmed.
	tailMass = 1e-28
	// binsPerDeviation is the least resolution of a histogram, as long as maxBins allows it.
	binsPerDeviation = 24
	maxBins          = 4096
)

// histogram is a privacy loss distribution in bins. Histograms are composed by direct convolution,
// which adds only positive terms. So the far tails are as accurate as the bulk, unlike with an FFT.
//
// An upper histogram dominates its pair: bin i has the loss (first+i)·spacing, and the lost mass
// an infinite one. A lower histogram is a post-processing of its pair: p and q are the
// probabilities of a statistic under P and Q, and the lost outcomes are those that tests reject.
type histogram struct {
	spacing       float64 // a power of two
	first         int
	p, q          []float64 // q is nil in an upper histogram
	lost          float64   // bounds the mass of P that is in no bin
	relativeError float64   // of every mass
}

// spacing returns the bin width for one step.
func (p pair) spacing() float64 {
	lo, hi := p.bounds(math.Log(tailMass))
	var mean, square float64
	p.nodes(lo, hi, func(mass, loss float64) {
		mean += mass * loss
		square += mass * loss * loss
	})
	deviation := math.Sqrt(max(0, square-mean*mean))
	least := max(deviation/(2*binsPerDeviation), (p.loss(hi)-p.loss(lo))/maxBins)
	return math.Exp2(math.Ceil(math.Log2(least)))
}

// upper returns the upper histogram of one step.
func (p pair) upper() histogram {
	l := discretize(p, p.spacing(), math.Log(tailMass), math.Inf(-1))
	return histogram{
		spacing: l.spacing, first: l.first, p: l.mass,
		lost: math.Exp(l.logInfinite), relativeError: l.relativeError(),
	}
}

// lower returns the lower histogram of one step. Its statistic is the loss, rounded down.
func (p pair) lower() histogram {
	lo, hi := p.bounds(math.Log(tailMass))
	h := histogram{spacing: p.spacing(), lost: 2 * tailMass}
	h.first = int(math.Floor(p.loss(lo) / h.spacing))
	bins := int(math.Floor(p.loss(hi)/h.spacing)) - h.first + 1
	h.p = make([]float64, bins)
	h.q = make([]float64, bins)
	h.relativeError = quadratureError + 0x1p-47*max(1, -p.loss(lo), p.loss(hi))
	for i := range bins {
		end := hi
		if i < bins-1 {
			end = max(lo, min(hi, p.inverse(float64(h.first+i+1)*h.spacing)))
		}
		p.nodes(lo, end, func(mass, loss float64) {
			h.p[i] += mass
			h.q[i] += mass * math.Exp(-loss)
		})
		lo = end
	}
	return h
}

// compose returns the histogram of both mechanisms together. The zero histogram is no mechanism.
func (h histogram) compose(other histogram) histogram {
	switch {
	case h.p == nil:
		return other
	case other.p == nil:
		return h
	}
	for h.spacing < other.spacing {
		h = h.coarsen()
	}
	for other.spacing < h.spacing {
		other = other.coarsen()
	}
	rounding := 0x1p-52 * float64(min(len(h.p), len(other.p))+1)
	both := histogram{
		spacing: h.spacing, first: h.first + other.first,
		p: convolveMasses(h.p, other.p), q: convolveMasses(h.q, other.q),
		lost:          h.lost + other.lost,
		relativeError: (1+h.relativeError)*(1+other.relativeError)*(1+rounding) - 1,
	}.trim()
	for len(both.p) > maxBins || both.variance() > math.Pow(2*binsPerDeviation*both.spacing, 2) {
		both = both.coarsen()
	}
	return both
}

// power composes n copies of h, by repeated squaring.
func (h histogram) power(n int) (all histogram) {
	for ; n > 1; n /= 2 {
		if n%2 == 1 {
			all = all.compose(h)
		}
		h = h.compose(h)
	}
	return all.compose(h)
}

func convolveMasses(a, b []float64) []float64 {
	if a == nil {
		return nil
	}
	if len(a) > len(b) {
		a, b = b, a
	}
	sum := make([]float64, len(a)+len(b)-1)
	for i, mass := range a {
		floats.AddScaled(sum[i:i+len(b)], mass, b)
	}
	return sum
}

// trim drops the bins at either end that hold less than tailMass together.
func (h histogram) trim() histogram {
	from, to := 0, len(h.p)
	for mass := h.p[from]; mass < tailMass/2; mass += h.p[from] {
		from++
	}
	for mass := h.p[to-1]; mass < tailMass/2; mass += h.p[to-1] {
		to--
	}
	h.first += from
	h.lost += 2 * tailMass
	h.p = h.p[from:to]
	if h.q != nil {
		h.q = h.q[from:to]
	}
	return h
}

// coarsen doubles the spacing. A lower histogram merges neighbouring bins, which is post-processing.
// An upper one splits each odd bin between its neighbours as discretize does, which is pessimistic.
func (h histogram) coarsen() histogram {
	wide := h
	wide.spacing = 2 * h.spacing
	wide.first = h.first >> 1
	wide.relativeError += 0x1p-49
	wide.p = make([]float64, len(h.p)/2+2)
	if h.q != nil {
		wide.q = slices.Clone(wide.p)
	}
	down, up := 1/(1+math.Exp(h.spacing)), 1/(1+math.Exp(-h.spacing))
	for i, mass := range h.p {
		bin := (h.first+i)>>1 - wide.first
		switch {
		case h.q != nil:
			wide.p[bin] += mass
			wide.q[bin] += h.q[i]
		case (h.first+i)&1 == 0:
			wide.p[bin] += mass
		default:
			wide.p[bin] += down * mass
			wide.p[bin+1] += up * mass
		}
	}
	return wide
}

// variance returns that of the loss under P.
func (h histogram) variance() float64 {
	var mean, square float64
	for i, mass := range h.p {
		mean += mass * float64(i)
		square += mass * float64(i) * float64(i)
	}
	return max(0, square-mean*mean) * h.spacing * h.spacing
}
