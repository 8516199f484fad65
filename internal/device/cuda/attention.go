package cuda

import (
	"math"

	"github.com/dploda/dploda/internal/device"
)

// heads describes the products of attention: a batch has one for each lane and head.
// The probabilities of all heads are there at once, also where the list has room
// for those of one.
type heads struct {
	c             *compiler
	count, width  int
	queries, keys int
	causal        bool
}

func (c *compiler) heads(q, k device.Value, n int, causal bool) heads {
	l := c.layout(q)
	return heads{c, n, l.C / n, l.rows, c.layout(k).rows, causal}
}

// An array is a matrix of each lane and head in memory.
type array struct {
	*layout
	operand
	padded bool // its rows belong to one head, padding included
}

// pixels are the channels of one head: queries, keys, values or results.
func (h heads) pixels(v device.Value) array {
	x := h.c.layout(v)
	return array{x, h.operand(x, x.lane(), int64(h.width), x.rows, h.width), h.count == 1}
}

// scores are [query][key].
func (h heads) scores(v device.Value) array {
	p := h.c.layout(v)
	return array{p, h.operand(p, p.lane(), int64(h.queries*p.stride), h.queries, h.keys), true}
}

func (h heads) operand(x *layout, lane, head int64, rows, channels int) operand {
	return operand{
		batch: lane, head: head, grid: by(rows), gridWidth: by(rows), run: by(octets(channels)), taps: by(1), kernelWidth: by(1),
		format: x.format, stride: int32(x.stride), height: 1, width: int32(rows), channels: int32(channels),
		step: by(1), scale: 1, sign: 1, rows: int32(rows),
	}
}

// multiply is y (+)= factor·a·bᵀ for each lane and head, with a or b transposed as the
// tile has it.
func (h heads) multiply(s *stream, t tile, y, a, b array, depth int, factor float64, add bool) {
	args := productArgs{
		a: a.operand, b: b.operand, rows: y.operand.rows, columns: y.channels, depth: int32(depth),
		c: result{
			data: y.of(s).data, batch: y.batch, head: y.head, octets: y.run, format: y.operand.format, stride: y.operand.stride, channels: y.channels,
			whole: flag(y.padded || h.width%8 == 0), accumulate: flag(add), factor: float32(factor),
		},
	}
	args.a.data, args.b.data = a.of(s).data, b.of(s).data
	s.multiply(t, multiplied(a.operand.format, b.operand.format), args, h.c.pass, h.count)
}

// scaled is 1/√d (Vaswani et al. 2017, equation 1).
func (h heads) scaled() float64 { return 1 / math.Sqrt(float64(h.width)) }

// rowsArgs are kernels' Rows.
type rowsArgs struct {
	p, dp          tensor
	rows, channels int32
}

func (h heads) launchRows(s *stream, kernel string, p, dp array) {
	rows := h.c.pass * h.count * h.queries
	launch(s, kernel, [3]int{(rows + 7) / 8, 1, 1}, 0, rowsArgs{p.of(s), dp.of(s), int32(rows), int32(h.keys)})
}

// probabilities sets p.
func (h heads) probabilities(s *stream, p, q, k array) {
	h.multiply(s, straight(h.keys), p, q, k, 8*octets(h.width), h.scaled(), false)
	if h.causal {
		h.launchRows(s, "causal_softmax", p, p)
	} else {
		h.launchRows(s, "softmax", p, p)
	}
}

func (c *compiler) attention(o *device.Attention) step {
	h := c.heads(o.Q, o.K, o.Heads, o.Causal)
	y, p, q, k, v := h.pixels(o.Y), h.scores(o.P), h.pixels(o.Q), h.pixels(o.K), h.pixels(o.V)
	return func(s *stream) {
		h.probabilities(s, p, q, k)
		h.multiply(s, mixed, y, p, v, 8*octets(h.keys), 1, false)
	}
}

func (c *compiler) attentionBackward(o *device.AttentionBackward) step {
	h := c.heads(o.Q, o.K, o.Heads, o.Causal)
	dy, p, dp, q, k, v := h.pixels(o.DY), h.scores(o.P), h.scores(o.DP), h.pixels(o.Q), h.pixels(o.K), h.pixels(o.V)
	return func(s *stream) {
		if !o.Keep {
			h.probabilities(s, p, q, k)
		}
		// One buffer may take all three gradients: the first of them sets it.
		if o.DQ != device.NoValue || o.DK != device.NoValue {
			h.multiply(s, straight(h.keys), dp, dy, v, 8*octets(h.width), 1, false)
			h.launchRows(s, "softmax_backward", p, dp)
		}
		if o.DQ != device.NoValue {
			h.multiply(s, mixed, h.pixels(o.DQ), dp, k, 8*octets(h.keys), h.scaled(), o.AddQ)
		}
		if o.DK != device.NoValue {
			h.multiply(s, crossed(h.width), h.pixels(o.DK), dp, q, h.queries, h.scaled(), o.AddK)
		}
		if o.DV != device.NoValue {
			h.multiply(s, crossed(h.width), h.pixels(o.DV), p, dy, h.queries, 1, o.AddV)
		}
	}
}
