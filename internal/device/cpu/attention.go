package cpu

import (
	"math"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// The matrices of one attention head are the scores S[query][key][16],
// and values of d channels at the pixels of either. Each function
// below describes one kind of product of them.

// scores is S[i][j] = Σ_d a[d][i]·b[d][j].
func scores(s, a, b *layout, d int) *kernel.ProductSpec {
	return &kernel.ProductSpec{
		A: a.pixels(), DstO: strided(s.H, s.row), B: b.pixels(), DstT: strided(s.W, lanes),
		Rows: d, Cols: 1, ARow: a.plane, BRow: b.plane,
	}
}

// rowsTimes is dst[d][i] = Σ_j S[i][j]·v[d][j].
func rowsTimes(s, v, dst *layout, d int) *kernel.ProductSpec {
	return &kernel.ProductSpec{
		A: strided(s.H, s.row), DstO: dst.pixels(), B: v.channels(d), DstT: dst.channels(d),
		Rows: v.H, Cols: v.W, ARow: v.W * lanes, APix: lanes, BRow: v.row, BPix: lanes,
	}
}

// columnsTimes is dst[d][j] = Σ_i S[i][j]·v[d][i].
func columnsTimes(s, v, dst *layout, d int) *kernel.ProductSpec {
	return &kernel.ProductSpec{
		A: strided(s.W, lanes), DstO: dst.pixels(), B: v.channels(d), DstT: dst.channels(d),
		Rows: v.H, Cols: v.W, ARow: v.W * s.row, APix: s.row, BRow: v.row, BPix: lanes,
	}
}

// scoresHalo makes the number of pixels of a row of scores odd, or those of a
// column would share few sets of the caches.
func scoresHalo(s device.Shape) halo { return halo{right: 1 - s.W%2} }

func strided(n, stride int) []int32 {
	p := make([]int32, n)
	for i := range p {
		p[i] = int32(i * stride)
	}
	return p
}

// head returns the part of a value that belongs to one head of d channels.
func (l *layout) head(s *stream, head, d int) []float32 { return l.interior(s)[head*d*l.plane:] }

func attentionScale(d int) float32 { return float32(1 / math.Sqrt(float64(d))) }

// multiply writes or adds a lane product of a and b to dst.
type multiply func(s *stream, dst, a, b []float32, add bool)

func laneProduct(spec *kernel.ProductSpec) multiply {
	return func(s *stream, dst, a, b []float32, add bool) {
		part := spec.Part(s.share)
		kernel.LaneProduct(dst, a, b, &part, add)
	}
}

// probabilities computes P = softmax(qᵀk/√d) of one head.
type probabilities struct {
	q, k, p *layout
	scores  multiply
	d       int
	keep    bool
	causal  bool
	scale   float32
}

func (c *compiler) probabilities(q, k, p device.Value, heads int, keep, causal bool) *probabilities {
	r := &probabilities{q: c.layout(q), k: c.layout(k), p: c.layout(p), keep: keep, causal: causal}
	r.d = r.q.C / heads
	r.scale = attentionScale(r.d)
	r.scores = laneProduct(scores(r.p, r.q, r.k, r.d))
	return r
}

// of returns the place of one head's probabilities.
func (r *probabilities) of(s *stream, head int) []float32 {
	if !r.keep {
		head = 0
	}
	return r.p.buffer(s)[head*r.p.plane:][:r.p.H*r.p.row]
}

func (r *probabilities) compute(s *stream, head int) []float32 {
	p := r.of(s, head)
	r.scores(s, p, r.q.head(s, head, r.d), r.k.head(s, head, r.d), false)
	if !r.causal {
		kernel.Softmax(p, r.p.H, r.p.W, r.p.row, r.scale)
		return p
	}
	for query := range r.p.H {
		row := p[query*r.p.row:][:r.p.W*lanes]
		kernel.Softmax(row, 1, query+1, r.p.row, r.scale)
		clear(row[(query+1)*lanes:])
	}
	return p
}

func (c *compiler) attention(o *device.Attention) step {
	p := c.probabilities(o.Q, o.K, o.P, o.Heads, o.Keep, o.Causal)
	y, v := c.layout(o.Y), c.layout(o.V)
	mix := laneProduct(rowsTimes(p.p, v, y, p.d))
	return func(s *stream) {
		for h := range o.Heads {
			mix(s, y.head(s, h, p.d), p.compute(s, h), v.head(s, h, p.d), false)
		}
	}
}

func (c *compiler) attentionBackward(o *device.AttentionBackward) step {
	p := c.probabilities(o.Q, o.K, o.P, o.Heads, o.Keep, o.Causal)
	dy, v, dp := c.layout(o.DY), c.layout(o.V), c.layout(o.DP)
	toScores := laneProduct(scores(dp, dy, v, p.d))
	var dq, dk, dv *gradientProduct
	if o.DQ != device.NoValue {
		dq = &gradientProduct{laneProduct(rowsTimes(dp, p.k, c.layout(o.DQ), p.d)), p.k, c.layout(o.DQ), o.AddQ}
	}
	if o.DK != device.NoValue {
		dk = &gradientProduct{laneProduct(columnsTimes(dp, p.q, c.layout(o.DK), p.d)), p.q, c.layout(o.DK), o.AddK}
	}
	if o.DV != device.NoValue {
		dv = &gradientProduct{laneProduct(columnsTimes(p.p, dy, c.layout(o.DV), p.d)), dy, c.layout(o.DV), o.AddV}
	}
	return func(s *stream) {
		for h := range o.Heads {
			probs := p.of(s, h)
			if !o.Keep {
				p.compute(s, h)
			}
			ds := dp.buffer(s)
			toScores(s, ds, dy.head(s, h, p.d), v.head(s, h, p.d), false)
			kernel.SoftmaxBackward(ds, probs, p.p.H, p.p.W, p.p.row, p.scale)
			// in this order: a shared gradient is first written, then added to
			dq.run(s, ds, h, p.d)
			dk.run(s, ds, h, p.d)
			dv.run(s, probs, h, p.d)
		}
	}
}

// gradientProduct is a product of scores with from, written or added to dst.
type gradientProduct struct {
	product   multiply
	from, dst *layout
	add       bool
}

// run computes one head; a nil product is not wanted.
func (g *gradientProduct) run(s *stream, scores []float32, head, d int) {
	if g != nil {
		g.product(s, g.dst.head(s, head, d), scores, g.from.head(s, head, d), g.add)
	}
}
