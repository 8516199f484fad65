package conformance

import (
	"fmt"

	"github.com/dploda/dploda/internal/device"
)

// adaptedBlocks have adapters in the order in which package adapter records their ops, for which a GPU has fused
// kernels. The shapes cross the edges of these kernels' tiles, of pixels and of channels.
func adaptedBlocks() (cases []Case) {
	same, halved := device.Pad(1), device.Conv{Stride: 2, Bottom: 1, Right: 1}
	for _, c := range []struct {
		in        device.Shape
		out, side int
		conv      device.Conv
		branch    branch
	}{
		{device.Shape{C: 3, H: 19, W: 17}, 5, 3, same, branch{3, true, 1}},
		{device.Shape{C: 40, H: 5, W: 7}, 35, 3, same, branch{8, true, 0.5}},
		{device.Shape{C: 139, H: 2, W: 3}, 9, 3, same, branch{4, false, 1}},
		{device.Shape{C: 5, H: 3, W: 12}, 141, 1, device.Pad(0), branch{8, false, 2}},
		{device.Shape{C: 200, H: 2, W: 2}, 20, 1, device.Pad(0), branch{1, true, 1}},
		{device.Shape{C: 6, H: 10, W: 12}, 7, 3, halved, branch{2, true, 1}},
		{device.Shape{C: 6, H: 7, W: 5}, 7, 3, device.Conv{Stride: 2, Top: 1, Left: 1, Bottom: 1, Right: 1}, branch{5, true, 1}},
	} {
		name := fmt.Sprintf("adapted block %d %dx%[2]d stride %d rank %d", c.out, c.side, c.conv.Stride, c.branch.rank)
		cases = append(cases, single(name, c.in, func(n Net, x device.Value) device.Value {
			l := &layers{Net: n}
			h := c.branch.on(l, x, c.out, c.side, c.conv)
			h = l.AddChannels(h, source(n, "time", device.Shape{C: c.out, H: 1, W: 1}))
			return l.Add(h, c.branch.on(l, l.Tanh(h), c.out, 1, device.Pad(0)))
		}))
	}
	return cases
}

// A branch is an adapter: LoDA's with a SiLU, LoRA's without.
type branch struct {
	rank  int
	silu  bool
	scale float32
}

// on is a frozen convolution of x with the branch beside it.
func (b branch) on(l *layers, x device.Value, out, side int, c device.Conv) device.Value {
	y := l.conv(x, out, side, false, c)
	h := l.Conv2D(x, l.param(true, b.rank, l.Shape(x).C, side, side), device.NoParam, c)
	if b.silu {
		h = l.SiLU(h)
	}
	if b.scale != 1 {
		h = l.Scale(h, b.scale)
	}
	return l.Add(y, l.Conv2D(h, l.param(true, out, b.rank, 1, 1), device.NoParam, device.Pad(0)))
}
