package account

import (
	"cmp"
	"math"
	"slices"
)

// maxLoss is the privacy loss from which on a gap counts the upper curve in full. Beyond it
// e^loss would soon overflow, and Q's masses underflow.
const maxLoss = 500

// tests holds the likelihood ratio tests on a lower histogram. Test i accepts the i bins of the
// largest ratios, a set S, which proves H_γ ≥ P(S) − γ·Q(S).
type tests struct {
	ratio         []float64 // of the bin that test i+1 adds
	p, q          []float64 // P(S) and Q(S)
	missed        []float64 // 1 − P(S)
	relativeError float64
}

func newTests(lower histogram) tests {
	type bin struct{ p, q float64 }
	var bins []bin
	for i, p := range lower.p {
		if p > 0 {
			bins = append(bins, bin{p, lower.q[i]})
		}
	}
	slices.SortFunc(bins, func(a, b bin) int { return cmp.Compare(b.p/b.q, a.p/a.q) })
	n := len(bins)
	t := tests{
		ratio: make([]float64, n), p: make([]float64, n+1), q: make([]float64, n+1), missed: make([]float64, n+1),
		relativeError: lower.relativeError + 0x1p-50*float64(n+maxLoss),
	}
	t.missed[n] = lower.lost
	if n == 0 {
		t.missed[n] = 1
	}
	for i, b := range bins {
		t.ratio[i] = b.p / b.q
		t.p[i+1] = t.p[i] + b.p
		t.q[i+1] = t.q[i] + b.q
		t.missed[n-1-i] = t.missed[n-i] + bins[n-1-i].p
	}
	return t
}

// gap bounds H_γ(upper) − H_γ(lower) from above, over all γ ≥ 1.
//
// Between two lattice points the upper curve is linear in γ, and one test gives a line below the
// lower curve. So their difference is largest at either point.
func gap(upper histogram, lower tests) float64 {
	last := max(0, upper.first+len(upper.p))
	mass := func(k int) float64 {
		if i := k - upper.first; i >= 0 && i < len(upper.p) {
			return upper.p[i]
		}
		return 0
	}
	// At γ = e^(k·spacing), over the finite losses l:
	above := make([]float64, last+1)   // H_γ = Σ mass·(1 − γ/e^l) over e^l > γ
	covered := make([]float64, last+1) // 1 − H_γ = Σ mass·min(1, γ/e^l)
	decay, width := math.Exp(-upper.spacing), -math.Expm1(-upper.spacing)
	for k := last - 1; k >= 0; k-- {
		above[k] = above[k+1] + width*covered[k+1]
		covered[k] = mass(k) + decay*covered[k+1]
	}
	var below float64
	for k := min(0, upper.first); k <= last; k++ {
		if k >= 0 {
			covered[k] += below
		}
		below += mass(k)
	}
	e := upper.relativeError + lower.relativeError + 0x1p-50*float64(last+len(upper.p))
	// Where both curves are near one, their complements have the smaller rounding error.
	difference := func(k, test int) float64 {
		accepted := math.Exp(float64(k)*upper.spacing) * lower.q[test]
		return min(
			(above[k]+upper.lost+accepted)*(1+e)-lower.p[test]*(1-e),
			(lower.missed[test]+accepted)*(1+e)-covered[k]*(1-e))
	}
	top := int(min(float64(last), maxLoss/upper.spacing))
	worst, test := difference(top, 0), 0
	for k := top - 1; k >= 0; k-- {
		middle := math.Exp((float64(k) + 0.5) * upper.spacing)
		for test < len(lower.ratio) && lower.ratio[test] > middle {
			test++
		}
		worst = max(worst, difference(k, test), difference(k+1, test))
	}
	return worst
}
