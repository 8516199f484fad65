package cpu

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// Products in int8 are so fast that the ops between them would wait for memory half of the time. So a run of
// ops that take each token by itself is one op, which takes a few tokens through all of them.

// tokenwise is such a run. Its local values, which no other op uses, lie in the scratch.
type tokenwise struct {
	ops           []device.Op
	tokens        int
	local         []device.Value
	reads, writes []device.Value
}

func (o *tokenwise) Reads() []device.Value  { return slices.Clone(o.reads) }
func (o *tokenwise) Writes() []device.Value { return slices.Clone(o.writes) }

// tokensOf is how many an op takes one by one, or 0 if it cannot. An element-wise op takes those of the op before it.
func (r *rewriting) tokensOf(op device.Op, before int) int {
	switch o := op.(type) {
	case *device.Dense:
		if o.Int8 {
			return o.Tokens
		}
	case *device.LayerNorm:
		return o.Tokens
	case *device.LayerNormBackward:
		return o.Tokens
	case *device.GELU, *device.GELUBackward, *device.Scale:
		if s := r.Shapes[op.Writes()[0]]; before > 0 && s.Len() == s.C && s.C%before == 0 {
			return before
		}
	}
	return 0
}

// joinTokenwise joins the runs that have a product in int8.
func (r *rewriting) joinTokenwise() {
	var runs []*tokenwise
	before := 0
	for _, op := range r.Ops {
		tokens := r.tokensOf(op, before)
		if tokens > 0 && tokens != before {
			runs = append(runs, &tokenwise{tokens: tokens})
		}
		if before = tokens; tokens > 0 {
			runs[len(runs)-1].ops = append(runs[len(runs)-1].ops, op)
		}
	}
	uses, shared := users(r.Ops), map[device.Value]bool{}
	for v, p := range r.parts {
		shared[v], shared[p.whole] = true, true
	}
	for _, run := range runs {
		if opsOf[*device.Dense](run.ops) == nil {
			continue
		}
		outside := func(op device.Op) bool { return !slices.Contains(run.ops, op) }
		sort := func(list *[]device.Value, values []device.Value) {
			for _, v := range values {
				if r.Named(v) || shared[v] || slices.ContainsFunc(uses[v], outside) {
					*list = append(*list, v)
				} else if !slices.Contains(run.local, v) {
					run.local = append(run.local, v)
				}
			}
		}
		for _, op := range run.ops {
			sort(&run.reads, op.Reads())
			sort(&run.writes, op.Writes())
		}
		for _, op := range run.ops[1:] {
			r.replace(op)
		}
		r.replace(run.ops[0], run)
	}
}

// A tokenGroup is n tokens of a stream, from the first on.
type tokenGroup struct {
	*stream
	first, n int
}

// A window gives a group's part of a value.
type window func(tokenGroup) []float32

func (c *compiler) tokenwise(o *tokenwise) step {
	width := func(v device.Value) int { return c.layout(v).C / o.tokens * lanes }
	inner, sizes := device.OpList{Ops: o.ops, Shapes: c.list.Shapes}, make([]int, len(o.local))
	all, spans := inner.Spans(), make([]device.Span, len(o.local))
	for i, v := range o.local {
		spans[i], sizes[i] = all[v], kernel.Int8Tokens*width(v)
	}
	buffers, locals := device.PlaceBuffers(spans, sizes)
	of := func(v device.Value) window {
		if v == device.NoValue {
			return func(tokenGroup) []float32 { return nil }
		}
		l, width := c.layout(v), width(v)
		if i := slices.Index(o.local, v); i >= 0 {
			return func(g tokenGroup) []float32 { return g.scratch[buffers[i].Offset:][:g.n*width] }
		}
		return func(g tokenGroup) []float32 { return l.buffer(g.stream)[g.first*width:][:g.n*width] }
	}
	var steps []func(tokenGroup)
	for i, op := range o.ops {
		if d, ok := op.(*device.Dense); ok {
			steps = append(steps, c.int8Dense(d, of, locals, c.wantedNext(o, i, of)))
		} else {
			steps = append(steps, c.groupStep(op, of))
		}
	}
	groups := (o.tokens + kernel.Int8Tokens - 1) / kernel.Int8Tokens
	return func(s *stream) {
		for i, end := s.share.Span(groups); i < end; i++ {
			first := o.tokens * i / groups
			for _, f := range steps {
				f(tokenGroup{s, first, o.tokens*(i+1)/groups - first})
			}
		}
	}
}

// wantedNext is what the product at a position prefetches: the largest value that is first used before the next product begins.
func (c *compiler) wantedNext(o *tokenwise, position int, of func(device.Value) window) window {
	uses, best, later := users(o.ops), device.NoValue, false
	for i := position + 1; ; i++ {
		op := o.ops[i%len(o.ops)]
		values := append(op.Reads(), op.Writes()...)
		d, product := op.(*device.Dense)
		if product {
			values = []device.Value{d.X}
		}
		for _, v := range values {
			if uses[v][0] == op && !slices.Contains(o.local, v) && (best == device.NoValue || c.layout(v).C > c.layout(best).C) {
				best, later = v, i >= len(o.ops)
			}
		}
		if product {
			break
		}
	}
	part := of(best)
	return func(g tokenGroup) []float32 {
		if later {
			g.first, g.n = g.first+g.n, min(kernel.Int8Tokens, o.tokens-g.first-g.n)
		}
		return part(g)
	}
}

// The errors of a forward pass move the point at which the gradient is taken, and cost it ten times
// more than those of the backward pass.
const forwardChain, backwardChain = 128, 384

func (c *compiler) int8Dense(o *device.Dense, of func(device.Value) window, locals int, next window) func(tokenGroup) {
	d := kernel.Int8Dense{In: c.layout(o.X).C / o.Tokens, Out: c.layout(o.Y).C / o.Tokens, Chain: forwardChain}
	if o.Transposed {
		d.Chain = backwardChain
	}
	w, bias := c.store.reserve(packing{param: o.W, int8: d, transposed: o.Transposed}, d.PackedLen()), c.raw(o.Bias)
	y, x, addend := of(o.Y), of(o.X), of(o.Addend)
	c.scratch = max(c.scratch, locals+d.ScratchLen())
	return func(g tokenGroup) {
		d.Run(kernel.DenseResult{Y: y(g), Bias: bias.of(g.stream), Addend: addend(g)}, x(g), w.of(g.stream), g.scratch[locals:], next(g))
	}
}

// groupStep is for the other ops of tokensOf.
func (c *compiler) groupStep(op device.Op, of func(device.Value) window) func(tokenGroup) {
	row := func(x []float32) kernel.Extent { return kernel.Extent{C: 1, H: 1, W: len(x) / lanes} }
	view := func(x []float32) kernel.View { return kernel.View{Data: x} }
	switch o := op.(type) {
	case *device.LayerNorm:
		y, x, stats, width := of(o.Y), of(o.X), of(o.Stats), c.layout(o.X).C/o.Tokens
		return func(g tokenGroup) {
			kernel.LayerNorm{Tokens: g.n, Width: width, Eps: o.Eps}.Forward(y(g), x(g), stats(g))
		}
	case *device.LayerNormBackward:
		dx, dy, x, stats, width := of(o.DX), of(o.DY), of(o.X), of(o.Stats), c.layout(o.X).C/o.Tokens
		return func(g tokenGroup) {
			kernel.LayerNorm{Tokens: g.n, Width: width}.Backward(dx(g), dy(g), x(g), stats(g), o.Accumulate)
		}
	case *device.GELU:
		y, x := of(o.Y), of(o.X)
		return func(g tokenGroup) { kernel.GELU(row(x(g)), view(y(g)), view(x(g))) }
	case *device.GELUBackward:
		dx, dy, x := of(o.DX), of(o.DY), of(o.X)
		return func(g tokenGroup) { kernel.GELUBackward(row(x(g)), view(dx(g)), view(dy(g)), view(x(g))) }
	}
	o := op.(*device.Scale)
	y, x := of(o.Y), of(o.X)
	if o.Accumulate {
		return func(g tokenGroup) { kernel.Axpy(row(x(g)), view(y(g)), o.S, view(x(g))) }
	}
	return func(g tokenGroup) { kernel.Scale(row(x(g)), view(y(g)), o.S, view(x(g))) }
}
