package kernel

// A span is some adjacent pixels of a row.
type span struct{ row, col, n int }

// spans cuts a plane into spans of at most limit pixels. Where no view has a halo, the plane is one row.
type spans struct{ rows, cols, limit int }

func newSpans(e Extent, limit int, views ...View) spans {
	for _, v := range views {
		if v.Row != e.W*Lanes {
			return spans{e.H, e.W, limit}
		}
	}
	return spans{1, e.H * e.W, limit}
}

func (s spans) across() int { return (s.cols + s.limit - 1) / s.limit }
func (s spans) len() int    { return s.rows * s.across() }

func (s spans) at(i int) span {
	col := i % s.across() * s.limit
	return span{i / s.across(), col, min(s.limit, s.cols-col)}
}

// in views a plane from the span on.
func (s span) in(v View) View {
	v.Data = v.Data[s.row*v.Row+s.col*Lanes:]
	return v
}

// of is the span's floats in channel c.
func (s span) of(v View, c int) []float32 { return s.in(v).Data[c*v.Chan:][:s.n*Lanes] }

// ChannelNorm normalises the channels of each pixel, with the biased variance of two passes over the data.
type ChannelNorm struct {
	Extent
	Eps   float32
	Share Share // of the pixels
}

// normPixels go through all channels together, and stay in the second-level cache meanwhile.
const normPixels = 16

// ScratchLen is the length of the scratch of Forward and Backward.
func (n ChannelNorm) ScratchLen() int { return (n.C + 4) * normPixels * Lanes }

// eachSpan visits the share's spans with their normalised x. The scratch's last four rows are
// 1/√(variance + Eps), and three for the visitor.
func (n ChannelNorm) eachSpan(all spans, x View, scratch []float32, f func(s span, row func(c int) []float32)) {
	checkLen("scratch", len(scratch), n.ScratchLen())
	for i, end := n.Share.Span(all.len()); i < end; i++ {
		s := all.at(i)
		row := func(c int) []float32 { return scratch[c*s.n*Lanes:][:s.n*Lanes] }
		rstd, mean := row(n.C), row(n.C+1)
		clear(mean)
		clear(rstd)
		for c := range n.C {
			AddScaled(mean, 1/float32(n.C), s.of(x, c))
		}
		for c := range n.C {
			Combine(row(c), 1, s.of(x, c), -1, mean)
			AddMultiplied(rstd, row(c), row(c))
		}
		InverseSqrt(rstd, sqrt32(float32(n.C)), rstd, float32(n.C)*n.Eps)
		for c := range n.C {
			Multiply(row(c), row(c), rstd)
		}
		f(s, row)
	}
}

// Forward sets y to the normalised x, times gamma and plus beta unless these are nil.
func (n ChannelNorm) Forward(y, x View, gamma, beta, scratch []float32) {
	check2(n.Extent, y, x)
	n.eachSpan(newSpans(n.Extent, normPixels, y, x), x, scratch, func(s span, row func(int) []float32) {
		ones := row(n.C + 1)
		Fill(Extent{1, 1, s.n}, View{Data: ones}, 1)
		for c := range n.C {
			if gamma == nil {
				copy(s.of(y, c), row(c))
			} else {
				Combine(s.of(y, c), gamma[c], row(c), beta[c], ones)
			}
		}
	})
}

// Backward sets dx, or adds to it: rstd·(g - mean(g) - x̂·mean(g·x̂)) with g = gamma·dy.
func (n ChannelNorm) Backward(dx, dy, x View, gamma, scratch []float32, accumulate bool) {
	check3(n.Extent, dx, dy, x)
	n.eachSpan(newSpans(n.Extent, normPixels, dx, dy, x), x, scratch, func(s span, row func(int) []float32) {
		rstd, offset, slope, g := row(n.C), row(n.C+1), row(n.C+2), row(n.C+3)
		clear(offset)
		clear(slope)
		for c := range n.C {
			weight := -gamma[c] / float32(n.C)
			Multiply(g, s.of(dy, c), row(c))
			AddScaled(slope, weight, g)
			AddScaled(offset, weight, s.of(dy, c))
		}
		for c := range n.C {
			Combine(g, gamma[c], s.of(dy, c), 1, offset)
			AddMultiplied(g, row(c), slope)
			if accumulate {
				AddMultiplied(s.of(dx, c), g, rstd)
			} else {
				Multiply(s.of(dx, c), g, rstd)
			}
		}
	})
}

// gatePixels of a channel stay in the first-level cache.
const gatePixels = 64

// GEGLU sets a share of the channels of y, which has the extent e, to x[c]·gelu(x[e.C+c]).
func GEGLU(e Extent, y, x View, share Share) {
	all := newSpans(e, gatePixels, y, x)
	for c, end := share.Span(e.C); c < end; c++ {
		for i := range all.len() {
			s := all.at(i)
			result := s.of(y, c)
			GELU(Extent{1, 1, s.n}, View{Data: result}, View{Data: s.of(x, e.C+c)})
			Multiply(result, result, s.of(x, c))
		}
	}
}

// GEGLUBackward sets a share of the channels of each half of dx; dy has the extent e.
func GEGLUBackward(e Extent, dx, dy, x View, share Share) {
	all := newSpans(e, gatePixels, dx, dy, x)
	for c, end := share.Span(e.C); c < end; c++ {
		for i := range all.len() {
			s := all.at(i)
			pixels, gate := Extent{1, 1, s.n}, View{Data: s.of(x, e.C+c)}
			dValue, dGate := s.of(dx, c), s.of(dx, e.C+c)
			GELU(pixels, View{Data: dValue}, gate)
			Multiply(dValue, dValue, s.of(dy, c))
			Multiply(dGate, s.of(x, c), s.of(dy, c))
			GELUBackward(pixels, View{Data: dGate}, View{Data: dGate}, gate)
		}
	}
}
