package account

import (
	"fmt"
	"math"

	"gonum.org/v1/gonum/dsp/fourier"
)

// TradeOff bounds every membership inference test on a composition's output: it is the trade-off
// curve of Dong, Roth, Su (arXiv 1905.02383), as a true positive rate.
type TradeOff struct {
	// deltas[i] bounds the hockey-stick divergence at ε = top - i·spacing. Without any, nothing is proved.
	deltas       []float64
	top, spacing float64
}

// unfollowed is the logarithm of the mass of each tail that a TradeOff charges instead of following it.
var unfollowed = math.Log(1e-9)

// NewTradeOff composes the events. A positive is the data set with the example: under ReplaceOne,
// with it rather than with another one.
func NewTradeOff(events []Event, a Adjacency) (TradeOff, error) {
	if a > ReplaceOne {
		return TradeOff{}, fmt.Errorf("there is no adjacency %d", a)
	}
	c, err := merge(events, a)
	if err != nil || c.unnoised || c.mu2 > hopelessMu2 {
		return TradeOff{}, err
	}
	var steps []step
	for i, k := range c.mechanisms {
		steps = append(steps, step{pair{a.directions()[0], k.q, k.sigma}, float64(c.counts[i])})
	}
	if c.mu2 > 0 {
		steps = append(steps, step{pair{removing, 1, 1 / math.Sqrt(c.mu2) * (1 - 0x1p-50)}, 1})
	}
	if steps == nil {
		return TradeOff{deltas: []float64{0}}, nil
	}
	return composeTradeOff(steps), nil
}

// hopelessMu2 is the μ² of a Gaussian mechanism beyond which a test finds every member, to the last bit.
const hopelessMu2 = 2500

// composeTradeOff is window.solve without a tilt, and for every ε: the δ of a test are near one
// rather than near the rounding errors.
func composeTradeOff(steps []step) TradeOff {
	var n float64
	logMass := make([]float64, len(steps))
	for i, s := range steps {
		n += s.count
		logMass[i] = unfollowed - math.Log(s.count*float64(len(steps)))
	}
	m := newMoments(steps, logMass)
	top, tail := m.chernoff(unfollowed)
	w := window{size: 1 << 12, tail: tail}
	for w.size < mostPoints && float64(w.size) < 512*math.Sqrt(n) { // the lattice adds n·spacing²/6 to the variance
		w.size *= 2
	}
	w.spacing = math.Max(top-m.below(unfollowed), 1e-6) / float64(w.size-4)
	w.last = int(math.Ceil(top / w.spacing))

	fft := fourier.NewFFT(w.size)
	spectra, counts := make([]spectrum, len(steps)), make([]float64, len(steps))
	var cumulant, above, charged, relative, norms float64
	for i, s := range steps {
		spectra[i] = w.transform(fft, discretize(s, w.spacing, logMass[i], math.Inf(-1)))
		counts[i] = s.count
		cumulant += s.count * spectra[i].logMoment
		above += s.count * spectra[i].tailMoment
		charged += s.count * math.Exp(spectra[i].logInfinite)
		relative += s.count * spectra[i].relativeError
		norms += spectra[i].norm
	}
	masses := w.compose(fft, spectra, counts)
	charged += math.Exp(above - w.tail*float64(w.last+1)*w.spacing)
	// The sum for δ has weights of at most one: see roundoff.
	charged += w.transformError() * math.Sqrt(float64(w.size)) * ((n+1)*norm(masses) + norms)
	scale := math.Exp(cumulant) * (1 + relative + 0x1p-50*float64(w.size))

	t := TradeOff{make([]float64, w.size), float64(w.last) * w.spacing, w.spacing}
	var excess, other float64 // as in solve
	decay, width := math.Exp(-w.spacing), -math.Expm1(-w.spacing)
	for i := range t.deltas {
		excess, other = excess+width*other, masses[(w.last-i)&(w.size-1)]+decay*other
		t.deltas[i] = scale*excess + charged
	}
	return t
}

// TruePositiveRate bounds that of any test whose false positive rate is at most fpr. By the definition
// of δ(ε) it is at most e^ε·fpr + δ(ε) at every ε, and by Neyman and Pearson the least of these is reached.
func (t TradeOff) TruePositiveRate(fpr float64) float64 {
	least := 1.0
	for i, delta := range t.deltas {
		if bound := fpr*math.Exp(t.top-float64(i)*t.spacing) + delta; bound < least {
			least = bound
		}
	}
	return least
}
