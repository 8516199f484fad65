package cuda

import (
	"fmt"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// attention is the op of kernels/attention.cuh, for [device.Attention] and [device.SelfAttention] alike. LSE has
// the logarithm of each softmax's denominator, from which the backward pass finds the probabilities again.
type attention struct {
	Y, LSE, Q, K, V             device.Value
	Queries, Keys, Heads, Width int // tokens; features of a head
	Causal                      bool
	Packed                      bool // Q, K and V are one value, whose tokens have them side by side
}

// attentionBackward sets the gradients that are not absent. Dots is scratch.
type attentionBackward struct {
	attention
	DQ, DK, DV, DY, Dots device.Value
	AddQ, AddK, AddV     bool
	Again                bool // another op has added to the forward pass's Y, so this one computes its own
}

func (o *attention) Reads() []device.Value  { return slices.Compact([]device.Value{o.Q, o.K, o.V}) }
func (o *attention) Writes() []device.Value { return []device.Value{o.Y, o.LSE} }

func (o *attentionBackward) Reads() []device.Value {
	return append(o.attention.Reads(), o.Y, o.LSE, o.DY)
}

func (o *attentionBackward) Writes() []device.Value {
	return slices.Compact([]device.Value{o.DQ, o.DK, o.DV, o.Dots})
}

// withFlashAttention returns the list with the ops of this file in place of both kinds of attention.
func withFlashAttention(l *device.OpList) *device.OpList {
	out := *l
	out.Ops, out.Shapes = slices.Clone(l.Ops), slices.Clone(l.Shapes)
	value := func(s device.Shape) device.Value {
		out.Shapes = append(out.Shapes, s)
		return device.Value(len(out.Shapes) - 1)
	}
	positions := map[[3]device.Value][]int{} // of forward ops, by their inputs
	forward := func(i int, a attention) {
		a.Width = l.Shapes[a.Y].Len() / a.Queries / a.Heads
		a.LSE = value(device.Shape{C: a.Heads * 8 * chunks(a.Queries), H: 1, W: 1})
		inputs := [3]device.Value{a.Q, a.K, a.V}
		out.Ops[i], positions[inputs] = &a, append(positions[inputs], i)
	}
	backward := func(i int, b attentionBackward, inputs [3]device.Value, heads int, causal bool) {
		for _, j := range positions[inputs] {
			if a := out.Ops[j].(*attention); a.Heads == heads && a.Causal == causal {
				b.attention = *a
				b.Again = slices.ContainsFunc(l.Ops[j+1:i], func(o device.Op) bool { return slices.Contains(o.Writes(), a.Y) })
			}
		}
		if b.Dots = value(out.Shapes[b.LSE]); b.Again {
			b.Y = value(out.Shapes[b.Y])
		}
		out.Ops[i] = &b
	}
	pixels := func(v device.Value) int { return l.Shapes[v].H * l.Shapes[v].W }
	for i, op := range l.Ops {
		switch o := op.(type) {
		case *device.Attention:
			forward(i, attention{Y: o.Y, Q: o.Q, K: o.K, V: o.V, Queries: pixels(o.Q), Keys: pixels(o.K), Heads: o.Heads, Causal: o.Causal})
		case *device.SelfAttention:
			forward(i, attention{Y: o.Y, Q: o.X, K: o.X, V: o.X, Queries: o.Tokens, Keys: o.Tokens, Heads: o.Heads, Packed: true})
		case *device.AttentionBackward:
			b := attentionBackward{DQ: o.DQ, DK: o.DK, DV: o.DV, DY: o.DY, AddQ: o.AddQ, AddK: o.AddK, AddV: o.AddV}
			backward(i, b, [3]device.Value{o.Q, o.K, o.V}, o.Heads, o.Causal)
		case *device.SelfAttentionBackward:
			backward(i, attentionBackward{DQ: o.DX, DK: o.DX, DV: o.DX, DY: o.DY}, [3]device.Value{o.X, o.X, o.X}, o.Heads, false)
		}
	}
	return &out
}

// attentionArgs is kernels' Attention.
type attentionArgs struct {
	q, k, v, y, dq, dk, dv, dy tensor
	lse, dots                  driver.Address
	slices                     divider
	queries, keys, width       int32
	causal, aligned, resident  int32
	addQ, addK, addV           int32
	scale                      float32
	_                          int32
}

// An attentionTile has the features of a slice of a head, and the tokens of an inner tile.
type attentionTile struct{ features, tokens int }

// Those of kernels/attention.cuh.
const attentionThreads, outerTokens = 128, 64

var attentionTiles = map[format][]attentionTile{
	bfloat16Format: {{16, 64}, {48, 64}, {64, 64}, {80, 64}, {128, 32}},
	float32Format:  {{16, 32}, {48, 16}, {64, 16}},
}

// cutHead returns the fewest slices that hold a head, and the narrowest tile for them.
func cutHead(width int, f format) (int, attentionTile) {
	tiles := attentionTiles[f]
	widest := tiles[len(tiles)-1].features
	n := (width + widest - 1) / widest
	return n, tiles[slices.IndexFunc(tiles, func(t attentionTile) bool { return n*t.features >= width })]
}

// launchAttention starts a kernel whose blocks divide so many tokens, and keep so many tensors of each.
func (s *stream) launchAttention(kernel string, o *attention, args attentionArgs, outer, tensors int) {
	f := multiplied(args.q.format, multiplied(args.k.format, args.v.format))
	n, tile := cutHead(o.Width, f)
	pitch := tile.features*int(f.size()) + 16
	stages, slice := 2*tile.tokens*(2*pitch+8), tensors*outerTokens*pitch
	shared := stages + slice
	if whole := stages + n*slice; keepsSlices(whole, shared, s.plan.gpu.sharedLimit()) {
		args.resident = 1
		shared = whole
	}
	suffix := f.String()
	if s.plan.gpu.Precision == SIMT {
		suffix = "simt"
	}
	args.slices = by(n)
	grid := [3]int{(outer + outerTokens - 1) / outerTokens * n, o.Heads, s.plan.pass}
	launchBlocks(s, fmt.Sprintf("%s_%d_%s", kernel, tile.features, suffix), grid, attentionThreads, shared, args)
}

// keepsSlices reports whether a block keeps all slices of its outer tile in shared memory. It then needs whole bytes, and
// else reloading bytes, with which it loads a slice again in every step. Either way the bits are the same.
//
// A multiprocessor needs two blocks to keep its tensor cores busy. So reloading pays only if it makes room for the second.
func keepsSlices(whole, reloading, limit int) bool {
	const reserved = 1024 // the driver takes this much for each block, and the limit has left it out once
	half := (limit - reserved) / 2
	if whole <= half {
		return true
	}
	return whole <= limit && reloading > half
}

// part is the queries (0), keys (1) or values (2) of a value, with a row for each token.
func (o *attention) part(s *stream, v device.Value, i int) tensor {
	t := s.optional(v)
	if o.Packed {
		t.stride = int32(s.plan.layout(v).C / o.Queries)
		t.data += driver.Address(int64(i*o.Heads*o.Width) * t.format.size())
	}
	return t
}

func (o *attention) args(s *stream) attentionArgs {
	return attentionArgs{
		q: o.part(s, o.Q, 0), k: o.part(s, o.K, 1), v: o.part(s, o.V, 2), y: o.part(s, o.Y, 0), lse: s.optional(o.LSE).data,
		queries: int32(o.Queries), keys: int32(o.Keys), width: int32(o.Width), causal: flag(o.Causal), aligned: flag(o.Heads == 1 || o.Width%8 == 0),
		scale: float32(1 / math.Sqrt(float64(o.Width))), // Vaswani et al. 2017, equation 1
	}
}

func (o *attention) forward(s *stream) { s.launchAttention("attention", o, o.args(s), o.Queries, 1) }

func (o *attentionBackward) backward(s *stream) {
	if o.Again {
		o.forward(s)
	}
	args := o.args(s)
	args.dq, args.dk, args.dv, args.dy, args.dots = o.part(s, o.DQ, 0), o.part(s, o.DK, 1), o.part(s, o.DV, 2), o.part(s, o.DY, 0), s.optional(o.Dots).data
	args.addQ, args.addK, args.addV = flag(o.AddQ), flag(o.AddK), flag(o.AddV)
	s.launchAttention("attention_queries", &o.attention, args, o.Queries, 2)
	if o.DK != device.NoValue || o.DV != device.NoValue {
		s.launchAttention("attention_keys", &o.attention, args, o.Keys, 2)
	}
}
