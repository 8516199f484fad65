package conformance

import (
	"fmt"
	"math"

	"github.com/dploda/dploda/internal/device"
)

// transformerNet is the part of a [Net] for transformers whose tokens are pixels.
type transformerNet interface {
	BorrowWeights()
	ChannelNorm(x device.Value, gamma, beta device.ParamID, eps float32) device.Value
	GEGLU(x device.Value) device.Value
	Sequence(table device.ParamID, row device.Index) device.Value
	CausalAttention(q, k, v device.Value, heads int) device.Value
}

func transformerCases() (cases []Case) {
	add := func(name string, s device.Shape, f func(n Net, x device.Value) device.Value) {
		cases = append(cases, single(name, s, f))
	}
	for i, s := range []device.Shape{{C: 6, H: 1, W: 1}, {C: 42, H: 3, W: 7}} {
		add("channel norm", s, func(n Net, x device.Value) device.Value {
			return n.Add(x, n.ChannelNorm(x, n.Param("gamma", i > 0, s.C), n.Param("beta", i > 0, s.C), 1e-1))
		})
		add("geglu", s, func(n Net, x device.Value) device.Value { return n.GEGLU(n.Scale(x, 2)) })
	}
	add("channel norm and geglu among halos", device.Shape{C: 10, H: 3, W: 2}, func(n Net, x device.Value) device.Value {
		l := &layers{Net: n}
		x = l.conv(l.ChannelNorm(l.conv(x, 10, 3, false, device.Pad(1)), l.param(true, 10), l.param(false, 10), 1e-2), 6, 3, false, device.Pad(1))
		return l.conv(l.GEGLU(x), 2, 3, false, device.Pad(1))
	})
	add("causal attention", device.Shape{C: 6, H: 1, W: 37}, func(n Net, q device.Value) device.Value {
		return n.CausalAttention(q, source(n, "k", n.Shape(q)), source(n, "v", n.Shape(q)), 2)
	})
	// With 80 queries a processor takes a head example by example, and in two blocks.
	for _, a := range []struct {
		queries     device.Shape
		keys, heads int
	}{{device.Shape{C: 6, H: 3, W: 2}, 11, 2}, {device.Shape{C: 16, H: 1, W: 1}, 3, 1}, {device.Shape{C: 36, H: 8, W: 10}, 19, 2}} {
		add(fmt.Sprintf("attention to %d keys", a.keys), a.queries, func(n Net, q device.Value) device.Value {
			n.BorrowWeights()
			keys := device.Shape{C: a.queries.C, H: 1, W: a.keys}
			context := n.Sequence(n.Param("contexts", false, 3, a.keys, keys.C), n.Index("prompt", 3))
			return n.Attention(q, n.Add(context, source(n, "k", keys)), source(n, "v", keys), a.heads)
		})
	}
	add("borrowed convolutions", device.Shape{C: 16, H: 3, W: 5}, func(n Net, x device.Value) device.Value {
		n.BorrowWeights()
		l := &layers{Net: n}
		return l.Add(x, l.adapted(l.adapted(x, 32, 1, 2, device.Pad(0)), 16, 3, 2, device.Pad(1)))
	})
	return cases
}

func (r *reference) BorrowWeights() {}

func (r *reference) ChannelNorm(xv device.Value, gamma, beta device.ParamID, eps float32) device.Value {
	x := r.values[xv]
	pixels := x.H * x.W
	means, variances := make([]float64, pixels), make([]float64, pixels)
	for i, v := range x.data {
		means[i%pixels] += v / float64(x.C)
	}
	for i, v := range x.data {
		variances[i%pixels] += (v - means[i%pixels]) * (v - means[i%pixels]) / float64(x.C)
	}
	return r.push(newTensor(x.C, x.H, x.W).fill(func(c, row, col int) float64 {
		y := (x.at(c, row, col) - means[row*x.W+col]) / math.Sqrt(variances[row*x.W+col]+float64(eps))
		if gamma != device.NoParam {
			y *= r.weights[gamma].data[c]
		}
		return y + r.bias(beta, c)
	}))
}

func (r *reference) GEGLU(xv device.Value) device.Value {
	x, gates := r.values[xv], r.GELU(xv)
	return r.push(newTensor(x.C/2, x.H, x.W).fill(func(c, row, col int) float64 { return x.at(c, row, col) * r.values[gates].at(x.C/2+c, row, col) }))
}

func (r *reference) Sequence(table device.ParamID, row device.Index) device.Value {
	w := r.weights[table]
	tokens, width := w.dims[1], w.dims[2]
	return r.push(newTensor(width, 1, tokens).fill(func(c, _, t int) float64 { return w.data[(r.indexes[row]*tokens+t)*width+c] }))
}

func (r *reference) CausalAttention(q, k, v device.Value, heads int) device.Value {
	return r.attention(q, k, v, heads, true)
}
