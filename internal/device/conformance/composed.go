package conformance

import "github.com/dploda/dploda/internal/device"

// composedNet is the part of a [Net] that is made of other layers' ops.
type composedNet interface {
	Channels(x device.Value, from, n int) device.Value
	AvgPool2(x device.Value) device.Value
	ScaleShift(x, scale, shift device.Value) device.Value
}

func composedCases() []Case {
	s := device.Shape{C: 11, H: 2, W: 6}
	return []Case{
		single("channels", s, func(n Net, x device.Value) device.Value {
			return n.Add(n.Multiply(n.Channels(x, 0, 3), n.Channels(x, 8, 3)), n.Channels(x, 2, 3))
		}),
		single("average pool", s, func(n Net, x device.Value) device.Value { return n.Add(n.AvgPool2(x), n.AvgPool2(n.SiLU(x))) }),
		single("scale and shift among halos", s, func(n Net, x device.Value) device.Value {
			l, both := &layers{Net: n}, source(n, "both", device.Shape{C: 12, H: 1, W: 1})
			x = l.ScaleShift(l.conv(x, 6, 3, false, device.Pad(1)), l.Channels(both, 0, 6), l.Channels(both, 6, 6))
			return l.Channels(l.conv(l.AvgPool2(x), 4, 3, false, device.Pad(1)), 0, 2)
		}),
	}
}

func (r *reference) Channels(xv device.Value, from, n int) device.Value {
	x := r.values[xv]
	return r.push(newTensor(n, x.H, x.W).fill(func(c, row, col int) float64 { return x.at(from+c, row, col) }))
}

func (r *reference) AvgPool2(xv device.Value) device.Value {
	x := r.values[xv]
	return r.push(newTensor(x.C, x.H/2, x.W/2).fill(func(c, row, col int) float64 {
		return (x.at(c, 2*row, 2*col) + x.at(c, 2*row, 2*col+1) + x.at(c, 2*row+1, 2*col) + x.at(c, 2*row+1, 2*col+1)) / 4
	}))
}

func (r *reference) ScaleShift(xv, scale, shift device.Value) device.Value {
	x := r.values[xv]
	return r.push(newTensor(x.C, x.H, x.W).fill(func(c, row, col int) float64 {
		return x.at(c, row, col)*(1+r.values[scale].data[c]) + r.values[shift].data[c]
	}))
}
