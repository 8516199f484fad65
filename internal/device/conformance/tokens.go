package conformance

import (
	"fmt"
	"math"

	"github.com/dploda/dploda/internal/device"
)

// tokenNet is the part of a [Net] that transformers are made of.
type tokenNet interface {
	Patches(x device.Value, size, skip int) device.Value
	Dense(x device.Value, w, bias device.ParamID, addend device.Value) device.Value
	LayerNorm(x device.Value, width int, eps float32) device.Value
	GELU(x device.Value) device.Value
	Multiply(x, y device.Value) device.Value
	SelfAttention(x device.Value, width, heads int) device.Value
	MixTokens(x device.Value, w device.ParamID) device.Value
}

func sequence(tokens, width int) device.Shape { return device.Shape{C: tokens * width, H: 1, W: 1} }

// onTokens is the case of one op on a sequence. Its source is an image, whose few parameters all have
// their gradients checked, each a sum over many elements.
func onTokens(name string, tokens, width int, f func(n Net, x device.Value) device.Value) Case {
	return Case{fmt.Sprintf("%s %d tokens of %d", name, tokens, width), func(n Net) device.Value {
		image := n.Conv2D(n.Input("x", device.Shape{C: 3, H: 4, W: 4 * tokens}), n.Param("mix", true, width/16, 3, 1, 1), device.NoParam, device.Pad(0))
		return compareWithInput(n, f(n, n.Patches(image, 4, 0)))
	}}
}

func tokenCases() (cases []Case) {
	for _, s := range []device.Shape{{C: 1, H: 1, W: 1}, {C: 3, H: 2, W: 4}, {C: 17, H: 1, W: 3}} {
		cases = append(cases,
			single("gelu", s, func(n Net, x device.Value) device.Value { return n.GELU(n.Scale(x, 3)) }),
			single("multiply", s, func(n Net, x device.Value) device.Value { return n.Multiply(x, n.Multiply(x, source(n, "y", s))) }))
	}
	for _, d := range []struct{ tokens, in, out int }{{1, 16, 16}, {5, 48, 144}, {3, 400, 32}, {2, 16, 400}} {
		cases = append(cases, onTokens(fmt.Sprintf("dense %d", d.out), d.tokens, d.in, func(n Net, x device.Value) device.Value {
			plain := n.Dense(x, n.Param("plain", false, d.out, d.in), device.NoParam, device.NoValue)
			return n.Dense(x, n.Param("w", false, d.out, d.in), n.Param("b", false, d.out), plain)
		}))
	}
	for _, s := range []struct{ tokens, width int }{{1, 16}, {9, 48}, {2, 400}} {
		cases = append(cases, onTokens("layer norm", s.tokens, s.width, func(n Net, x device.Value) device.Value {
			return n.Add(x, n.LayerNorm(x, s.width, 1e-2))
		}), onTokens("mix", s.tokens, s.width, func(n Net, x device.Value) device.Value {
			return n.Concat(n.MixTokens(x, n.Param("a", false, 3, s.tokens)), n.MixTokens(x, n.Param("b", false, 1, s.tokens)))
		}))
	}
	// 75 tokens are more than a block of queries or of keys on any device.
	for _, a := range []struct{ tokens, width, heads int }{{1, 16, 1}, {17, 128, 2}, {5, 96, 2}, {75, 16, 1}} {
		cases = append(cases, onTokens(fmt.Sprintf("self-attention %d heads", a.heads), a.tokens, 3*a.width, func(n Net, x device.Value) device.Value {
			return n.SelfAttention(x, a.width, a.heads)
		}))
	}
	return append(cases, single("transformer", device.Shape{C: 2, H: 6, W: 9}, transformer))
}

// transformer has one block, and a class token before the patches.
func transformer(n Net, image device.Value) device.Value {
	const tokens, width, eps = 7, 32, 1e-3
	l := &layers{Net: n}
	dense := func(x device.Value, out int, addend device.Value) device.Value {
		return l.Dense(x, l.param(false, out, l.Shape(x).C/tokens), l.param(false, out), addend)
	}
	x := dense(l.Patches(image, 3, 1), width, l.Input("positions", sequence(tokens, width)))
	x = dense(l.SelfAttention(dense(l.LayerNorm(x, width, eps), 3*width, device.NoValue), width, 2), width, x)
	x = dense(l.GELU(dense(l.LayerNorm(x, width, eps), 2*width, device.NoValue)), width, x)
	return l.MixTokens(l.LayerNorm(x, width, eps), l.param(false, 2, tokens))
}

// tokens makes a sequence.
func (r *reference) tokens(n, width int, f func(token, feature int) float64) device.Value {
	return r.push(newTensor(n*width, 1, 1).fill(func(i, _, _ int) float64 { return f(i/width, i%width) }))
}

func (r *reference) Patches(xv device.Value, size, skip int) device.Value {
	x := r.values[xv]
	across := x.W / size
	return r.tokens(skip+x.H/size*across, device.PatchWidth(x.C, size), func(t, i int) float64 {
		if t < skip || i >= x.C*size*size {
			return 0
		}
		return x.at(i/(size*size), (t-skip)/across*size+i/size%size, (t-skip)%across*size+i%size)
	})
}

// asPixels applies a layer of images to a sequence of tokens.
func (r *reference) asPixels(xv device.Value, width int, layer func(device.Value) device.Value) device.Value {
	x := r.values[xv].data
	pixels := r.push(newTensor(width, 1, len(x)/width).fill(func(c, _, t int) float64 { return x[t*width+c] }))
	yv := layer(pixels)
	y := r.values[yv]
	return r.tokens(y.W, y.C, func(t, c int) float64 { return y.at(c, 0, t) })
}

func (r *reference) Dense(x device.Value, w, bias device.ParamID, addend device.Value) device.Value {
	y := r.asPixels(x, r.weights[w].dims[1], func(x device.Value) device.Value { return r.Linear(x, w, bias) })
	if addend != device.NoValue {
		return r.Add(y, addend)
	}
	return y
}

func (r *reference) LayerNorm(x device.Value, width int, eps float32) device.Value {
	return r.asPixels(x, width, func(x device.Value) device.Value { return r.ChannelNorm(x, device.NoParam, device.NoParam, eps) })
}

func (r *reference) GELU(x device.Value) device.Value {
	return r.each(x, func(v float64) float64 { return v * math.Erfc(-v/math.Sqrt2) / 2 })
}

func (r *reference) Multiply(xv, yv device.Value) device.Value {
	x, y := r.values[xv], r.values[yv]
	return r.push(newTensor(x.C, x.H, x.W).fill(func(c, row, col int) float64 { return x.at(c, row, col) * y.at(c, row, col) }))
}

func (r *reference) SelfAttention(x device.Value, width, heads int) device.Value {
	return r.asPixels(x, 3*width, func(x device.Value) device.Value {
		return r.Attention(r.Channels(x, 0, width), r.Channels(x, width, width), r.Channels(x, 2*width, width), heads)
	})
}

func (r *reference) MixTokens(xv device.Value, wp device.ParamID) device.Value {
	x, w := r.values[xv].data, r.weights[wp]
	tokens := w.dims[1]
	width := len(x) / tokens
	return r.tokens(w.dims[0], width, func(row, i int) float64 { return stridedDot(tokens, w.data[row*tokens:], 1, x[i:], width) })
}
