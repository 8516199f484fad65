package cpu

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// chooseAttentions notes, by their probabilities, the ops that [kernel.Attention] computes, and
// lays their scores out for it. It keeps probabilities in an order of its own, so an op and the
// backward one that reads them go together.
func (c *compiler) chooseAttentions() {
	c.byExample = map[device.Value]kernel.Attention{}
	choose := func(p device.Value, heads int, values ...device.Value) bool {
		scores, width := c.layout(p), c.layout(values[0]).C/heads
		a := kernel.Attention{Queries: scores.H, Keys: scores.W, Channels: width, Scale: attentionScale(width), Blocked: c.list.Borrows}
		if !a.Pays() || slices.ContainsFunc(values, func(v device.Value) bool { return v != device.NoValue && c.layout(v).halo != halo{} }) {
			return false
		}
		c.byExample[p] = a
		return true
	}
	kept := map[device.Value]int{} // floats of a head
	for _, op := range c.list.Ops {
		switch o := op.(type) {
		case *device.Attention:
			if !o.Causal {
				choose(o.P, o.Heads, o.Q, o.K, o.V, o.Y)
			}
		case *device.AttentionBackward:
			_, forward := c.byExample[o.P]
			adds := o.AddQ || o.AddK || o.AddV && !(o.DV == o.DK)
			if o.Causal || o.Keep && !forward || adds || !choose(o.P, o.Heads, o.Q, o.K, o.V, o.DY, o.DQ, o.DK, o.DV) {
				delete(c.byExample, o.P)
				continue
			}
			*c.layout(o.DP) = layout{}
			if o.Keep {
				kept[o.P] = c.byExample[o.P].ProbabilitiesLen()
			}
		}
	}
	for p := range c.byExample {
		*c.layout(p) = layout{plane: kept[p], size: c.layout(p).C * kept[p]}
	}
}

// headView is a head's channels of a value, without data if that is absent.
func (c *compiler) headView(v device.Value, a kernel.Attention) func(s *stream, head int) kernel.View {
	if v == device.NoValue {
		return func(*stream, int) kernel.View { return kernel.View{} }
	}
	l := c.layout(v)
	return func(s *stream, head int) kernel.View { return l.slice(s, head*a.Channels) }
}

// keptView is a head's probabilities, nil unless they are kept.
func (c *compiler) keptView(p device.Value) func(s *stream, head int) []float32 {
	l := c.layout(p)
	return func(s *stream, head int) []float32 {
		if l.size == 0 {
			return nil
		}
		return l.buffer(s)[head*l.plane:][:l.plane]
	}
}

func (c *compiler) exampleAttention(o *device.Attention, a kernel.Attention) step {
	y, q, k, v, kept := c.headView(o.Y, a), c.headView(o.Q, a), c.headView(o.K, a), c.headView(o.V, a), c.keptView(o.P)
	c.scratch = max(c.scratch, a.ScratchLen(false))
	return func(s *stream) {
		for h, end := s.share.Span(o.Heads); h < end; h++ {
			a.Forward(y(s, h), q(s, h), k(s, h), v(s, h), kept(s, h), s.scratch)
		}
	}
}

func (c *compiler) exampleAttentionBackward(o *device.AttentionBackward, a kernel.Attention) step {
	dq, dk, dv, dy := c.headView(o.DQ, a), c.headView(o.DK, a), c.headView(o.DV, a), c.headView(o.DY, a)
	q, k, v, kept := c.headView(o.Q, a), c.headView(o.K, a), c.headView(o.V, a), c.keptView(o.P)
	c.scratch = max(c.scratch, a.ScratchLen(true))
	return func(s *stream) {
		for h, end := s.share.Span(o.Heads); h < end; h++ {
			a.Backward(dq(s, h), dk(s, h), dv(s, h), dy(s, h), q(s, h), k(s, h), v(s, h), kept(s, h), s.scratch)
		}
	}
}

// mostKeptScores are the probabilities of an example that a processor keeps for the backward pass:
// it has the memory, and reads them faster than it computes them.
const mostKeptScores = 1 << 17

// keepScores keeps those that the list would compute again.
func (r *rewriting) keepScores() {
	for _, o := range opsOf[*device.AttentionBackward](r.Ops) {
		all := r.Shapes[o.P]
		all.C = o.Heads
		if o.Keep || all.Len() > mostKeptScores {
			continue
		}
		for _, f := range opsOf[*device.Attention](r.Ops) {
			if !f.Keep && f.Q == o.Q && f.K == o.K && f.V == o.V && f.Heads == o.Heads && f.Causal == o.Causal {
				forward, backward := *f, *o
				forward.Keep, backward.Keep, backward.P, r.Shapes[f.P] = true, true, f.P, all
				r.replace(f, &forward)
				r.replace(o, &backward)
				break
			}
		}
	}
}
