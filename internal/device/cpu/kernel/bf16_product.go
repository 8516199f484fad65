package kernel

import "fmt"

// PairProduct is a lane product in bfloat16. It is made once by [Multiplier.NewProduct] and
// then read-only.
type PairProduct struct {
	m      Multiplier
	a, b   pairing
	sums   pairSums
	dstLen int
	// odd is the row that has no partner, at aOdd and bOdd; nil if there is none.
	odd        *ProductSpec
	aOdd, bOdd int
}

// NewProduct precomputes the offsets of a product of at least two rows, whose offsets and
// strides are whole vectors. It panics on others. Tiles multiply no lanes with lanes.
func (m Multiplier) NewProduct(s *ProductSpec) *PairProduct {
	all := s.ARow | s.APix | s.BRow | s.BPix
	for _, offsets := range [][]int32{s.A, s.B} {
		for _, offset := range offsets {
			all |= int(offset)
		}
	}
	oLow, oHigh := extremes(s.DstO)
	tLow, tHigh := extremes(s.DstT)
	if m.Tiles || s.Rows < 2 || s.Cols < 1 || all < 0 || all%Lanes != 0 || oLow+tLow < 0 {
		panic(fmt.Sprintf("kernel: no product in bfloat16 for %+v", *s))
	}
	half := s.Rows / 2
	p := &PairProduct{m: m, a: pairing{partner: half * s.ARow}, dstLen: oHigh + tHigh + Lanes}
	p.sums.left = newFactors(p.a.cover(s.A, (half-1)*s.ARow+(s.Cols-1)*s.APix+Lanes), s.DstO)
	p.b = pairing{partner: half * s.BRow, end: p.a.end}
	p.sums.right = newFactors(p.b.cover(s.B, (half-1)*s.BRow+(s.Cols-1)*s.BPix+Lanes), s.DstT)
	left, right := grid(0, half, s.ARow, s.Cols, s.APix), grid(0, half, s.BRow, s.Cols, s.BPix)
	terms := make([]term, len(left)+1) // the assembly looks one ahead, to prefetch
	for k := range left {
		terms[k] = term{left[k], right[k]}
	}
	p.sums.terms = terms[:len(left)]
	if s.Rows%2 == 1 {
		odd := *s
		odd.Rows = 1
		p.odd, p.aOdd, p.bOdd = &odd, 2*p.a.partner, 2*p.b.partner
	}
	return p
}

// ProductPays tells whether the multiply-adds that pairs save outweigh making them. The
// answer depends on shapes alone.
func (m Multiplier) ProductPays(s *ProductSpec) bool {
	if m.Tiles || s.Rows < 2 {
		return false
	}
	return len(s.A)*len(s.B)*(s.Rows/2)*s.Cols > pairingCost*m.NewProduct(s).ScratchLen()/Lanes
}

// ScratchLen is the number of floats that Run works in.
func (p *PairProduct) ScratchLen() int { return p.b.end }

// Run computes what [LaneProduct] does, with a and b rounded to bfloat16. Row y makes pairs
// with row y+Rows/2, so that taps, which share pixels, share pairs too; the pairs are added
// in row-major order. An odd row comes last, in float32. scratch is overwritten.
func (p *PairProduct) Run(dst, a, b, scratch []float32, accumulate bool) {
	checkLen("product result", len(dst), p.dstLen)
	checkLen("scratch", len(scratch), p.ScratchLen())
	p.m.pack(scratch, a, &p.a)
	p.m.pack(scratch, b, &p.b)
	p.m.sum(&p.sums, pairOperands{dst: dst, a: scratch, b: scratch, accumulate: accumulate})
	if p.odd != nil {
		LaneProduct(dst, a[p.aOdd:], b[p.bOdd:], p.odd, true)
	}
}
