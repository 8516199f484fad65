package conformance

import (
	"fmt"

	"github.com/dploda/dploda/internal/device"
)

// GPUCases have the shapes at which a GPU changes its kernels or their tiles. To a processor they are nothing new.
func GPUCases() (cases []Case) {
	// Every tile of attention, and heads of one to four slices. Most have two outer tiles, and several inner ones.
	for _, a := range []struct{ queries, keys, heads, width int }{{70, 77, 2, 40}, {3, 130, 1, 64}, {66, 5, 1, 80}, {5, 67, 2, 160}, {35, 35, 1, 256}, {2, 34, 1, 500}, {4, 9, 2, 67}} {
		name := fmt.Sprintf("attention of width %d to %d keys", a.width, a.keys)
		cases = append(cases, single(name, device.Shape{C: a.heads * a.width, H: 1, W: a.queries}, func(n Net, q device.Value) device.Value {
			keys := device.Shape{C: a.heads * a.width, H: 1, W: a.keys}
			return n.Attention(n.Tanh(q), n.Tanh(source(n, "k", keys)), source(n, "v", keys), a.heads)
		}))
	}
	s := device.Shape{C: 16, H: 3, W: 2}
	cases = append(cases, single("causal attention over tiles", device.Shape{C: 8, H: 1, W: 77}, func(n Net, q device.Value) device.Value {
		return n.CausalAttention(q, source(n, "k", n.Shape(q)), source(n, "v", n.Shape(q)), 1)
	}), single("attention to frozen keys", s, func(n Net, q device.Value) device.Value {
		return n.Attention(q, n.Input("k", s), n.Input("v", s), 2)
	}), single("attention of frozen queries", s, func(n Net, v device.Value) device.Value {
		return n.Attention(n.Input("q", s), v, v, 2)
	}), single("attention that is added to", s, func(n Net, x device.Value) device.Value {
		y := n.Attention(x, x, x, 2)
		return n.Scale(n.Add(y, n.Linear(x, n.Param("w", false, s.C, s.C), device.NoParam)), 1)
	}), single("concatenations in place", s, concatenations))

	// Every tile of a convolution with every rank's columns.
	for _, c := range []struct{ in, out, side, rank int }{{9, 20, 3, 12}, {72, 9, 1, 32}, {5, 40, 1, 16}, {8, 40, 3, 24}, {40, 130, 1, 9}, {6, 70, 3, 32}} {
		name := fmt.Sprintf("adapted conv %d %dx%[2]d rank %d", c.out, c.side, c.rank)
		cases = append(cases, single(name, device.Shape{C: c.in, H: 3, W: 4}, func(n Net, x device.Value) device.Value {
			return n.Scale(branch{c.rank, true, 0.5}.on(&layers{Net: n}, x, c.out, c.side, device.Pad(c.side/2)), 1)
		}))
	}
	return cases
}

// concatenations has a U-Net's skip connection, then parts that are in use elsewhere, and slices that overlap.
func concatenations(n Net, x device.Value) device.Value {
	l, same := &layers{Net: n}, device.Pad(1)
	skip := l.Add(x, l.adapted(x, 16, 3, 2, same))
	x = l.Concat(l.Upsample2x(l.conv(l.Concat(l.adapted(l.norm(skip, 2, true), 8, 3, 2, same), skip), 8, 1, true, device.Pad(0))), source(n, "odd", device.Shape{C: 3, H: 6, W: 4}))
	x = l.Add(l.conv(l.norm(x, 1, true), 16, 1, false, device.Pad(0)), l.conv(x, 16, 1, false, device.Pad(0)))
	first, again := l.Channels(x, 0, 8), l.Channels(x, 0, 8)
	joined := l.Concat(first, l.SiLU(again))
	first = l.Add(first, l.Conv2D(joined, l.param(true, 8, 16, 1, 1), device.NoParam, device.Pad(0))) // in place
	return l.Scale(l.Concat(first, l.Add(joined, x)), 0.5)
}
