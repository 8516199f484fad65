package plan

import "sort"

// Capacity returns the largest true number of examples, up to MostExamples, whose noised sum fits
// a word even if all contribute Delta to one coordinate. For a mechanism from New it is about the
// nominal size.
func (m Mechanism) Capacity() int {
	batch := (maxWord - NoiseTail*m.totalSigma()) / m.Delta
	return sort.Search(m.MostExamples(), func(n int) bool { return m.batchBound(float64(n+1)) > batch })
}

// WithHeadroom returns the valid mechanism m on a coarser grid, so that its Capacity is
// MostExamples. Where that grid would be too coarse for the dimension, it takes the coarsest that
// is not. The noise multiplier is never smaller than m's.
func (m Mechanism) WithHeadroom() Mechanism {
	nominal := int(m.Nominal())
	extra := sort.Search(m.MostExamples()-nominal, func(n int) bool { return m.sizedFor(nominal+n+1).Validate() != nil })
	if extra == 0 {
		return m
	}
	return m.sizedFor(nominal + extra)
}

// sizedFor returns m on the finest grid that has room for n examples.
func (m Mechanism) sizedFor(n int) Mechanism {
	side := Spec{LossBound: m.LossBound, ClipShare: m.ClipDelta > 0}
	m.Delta, m.SigmaInt = m.finestGrid(m.batchBound(float64(n)), m.NoiseMultiplier())
	m.Dim = m.GradientDim()
	m.addSide(side)
	return m
}
