package cuda

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
)

// A GPU's time goes into moving values through its memory, so several ops of a list become one kernel where
// they can. What is fused follows from the list and the device type, never from the number of lanes.

// absorbed stands where an op was that another now computes, so that all ops keep their positions.
type absorbed struct{}

func (absorbed) Reads() []device.Value  { return nil }
func (absorbed) Writes() []device.Value { return nil }

// origin returns the position of the op under which a profile shows the time of op i of a fused list: that of a
// fused op's largest product. It returns -1 for an op that takes no time.
func origin(l *device.OpList, i int) int {
	switch o := l.Ops[i].(type) {
	case absorbed, views:
		return -1
	case *fusedConvolution:
		return o.origin
	case *upGradient:
		return o.origin
	}
	return i
}

type fuser struct {
	gpu     *gpu
	ops     []device.Op
	shapes  []device.Shape
	formats []format
	spans   []device.Span // in the list as it came
}

// fuse returns the list with the ops of convolution.go, adapter.go and views.go in it.
func (d *gpu) fuse(l *device.OpList, formats []format) *device.OpList {
	f := &fuser{d, slices.Clone(l.Ops), l.Shapes, formats, l.Spans()}
	for i := range f.ops {
		if o, ok := f.ops[i].(*device.ConvolutionWeights); ok && !f.upGradient(i, o) {
			f.downGradient(i, o)
		}
	}
	for i := 0; i < len(f.ops); i++ {
		switch o := f.ops[i].(type) {
		case *device.Convolution:
			f.forward(i, o)
		case *device.ConvolutionData:
			f.backward(i, o)
		case *device.AddChannels:
			f.addVector(i, o)
		case *device.Add:
			f.addResidual(i, o)
		}
	}
	fused := *l
	fused.Ops = f.ops
	makeViews(&fused, formats)
	return &fused
}

// opAt returns the op at a position if it has this type, and else nil.
func opAt[T any](f *fuser, i int) *T {
	if i >= len(f.ops) {
		return nil
	}
	o, _ := any(f.ops[i]).(*T)
	return o
}

// replace puts op in the place of the ops at first to last.
func (f *fuser) replace(first, last int, op device.Op) {
	f.ops[first] = op
	for i := first + 1; i <= last; i++ {
		f.ops[i] = absorbed{}
	}
}

// narrow reports whether all values are in bfloat16.
func (f *fuser) narrow(values ...device.Value) bool {
	return !slices.ContainsFunc(values, func(v device.Value) bool { return f.formats[v] != bfloat16Format })
}

// usedAfter reports whether an op behind position i, or the host, needs v.
func (f *fuser) usedAfter(i int, v device.Value) bool { return f.spans[v].Last > i }

// commutes reports whether op may pass all ops between the positions first and last.
func (f *fuser) commutes(op device.Op, first, last int) bool {
	share := func(a, b []device.Value) bool {
		return slices.ContainsFunc(a, func(v device.Value) bool { return v != device.NoValue && slices.Contains(b, v) })
	}
	return !slices.ContainsFunc(f.ops[first+1:last], func(o device.Op) bool {
		return share(op.Writes(), slices.Concat(o.Reads(), o.Writes())) || share(op.Reads(), o.Writes())
	})
}

func onePixel(kernel [2]int, c device.Conv) bool { return kernel == [2]int{1, 1} && c == device.Pad(0) }

// accumulated is the residual of an op that adds to y, or does not.
func accumulated(y device.Value, accumulate bool) device.Value {
	if accumulate {
		return y
	}
	return device.NoValue
}

func (f *fuser) forward(i int, o *device.Convolution) {
	if !f.narrow(o.X, o.Y) || !patchable(f.shapes[o.X], f.shapes[o.Y], o.Kernel, o.Conv) {
		return
	}
	fused := &fusedConvolution{
		Y: o.Y, Terms: []term{{o.X, o.W, inputs(o.Kernel, o.Conv)}}, Stride: o.Conv.Stride,
		Bias: o.Bias, Vector: device.NoValue, Residual: accumulated(o.Y, o.Accumulate), origin: i,
	}
	branch, last := f.adapterBranch(i, o)
	if fused.Adapter = branch; f.gpu.planConvolution(fused, f.shapes) {
		f.replace(i, last, fused)
	}
}

// adapterBranch returns the adapter that follows the convolution at i, and its last op's position; or nil and i.
func (f *fuser) adapterBranch(i int, o *device.Convolution) (*adapterBranch, int) {
	down := opAt[device.Convolution](f, i+1)
	if down == nil || down.X != o.X || down.Conv != o.Conv || down.Kernel != o.Kernel || down.Bias != device.NoParam || down.Accumulate ||
		f.shapes[down.Y].C > maxRank {
		return nil, i
	}
	a, last, activated := &adapterBranch{Down: down.W, H: down.Y, Rank: f.shapes[down.Y].C, Scale: 1}, i+2, down.Y
	if silu := opAt[device.SiLU](f, last); silu != nil && silu.X == activated {
		a.SiLU, activated, last = true, silu.Y, last+1
	}
	a.G = activated
	if scale := opAt[device.Scale](f, last); scale != nil && scale.X == activated && !scale.Accumulate {
		a.Scale, a.G, last = scale.S, scale.Y, last+1
	}
	up := opAt[device.Convolution](f, last)
	if up == nil || up.X != a.G || up.Y != o.Y || !up.Accumulate || !onePixel(up.Kernel, up.Conv) || !f.narrow(a.H, a.G) ||
		activated != a.H && activated != a.G && f.usedAfter(last, activated) {
		return nil, i
	}
	a.Up = up.W
	if a.H == a.G || !f.usedAfter(last, a.H) {
		a.H = device.NoValue
	}
	if !f.usedAfter(last, a.G) {
		a.G = device.NoValue
	}
	return a, last
}

// backward makes one op of the gradients that the ops from i on add to the same value.
func (f *fuser) backward(i int, o *device.ConvolutionData) {
	fused := fusedConvolution{Y: o.DX, Backward: true, Stride: o.Conv.Stride, Bias: device.NoParam, Vector: device.NoValue, Residual: accumulated(o.DX, o.Accumulate)}
	for last := i; last < i+maxTerms; last++ {
		next := opAt[device.ConvolutionData](f, last)
		if next == nil || next.DX != o.DX || next.DY == o.DX || last > i && !next.Accumulate || !f.narrow(next.DX, next.DY) ||
			next.Conv.Stride != o.Conv.Stride || f.shapes[next.DY].H != f.shapes[o.DY].H || f.shapes[next.DY].W != f.shapes[o.DY].W ||
			!patchable(f.shapes[next.DX], f.shapes[next.DY], next.Kernel, next.Conv) {
			return
		}
		fused.Terms = append(slices.Clip(fused.Terms), term{next.DY, next.W, outputs(next.Kernel, next.Conv)})
		fused.origin = last // an adapter's term comes before its frozen layer's
		if !f.gpu.planConvolution(&fused, f.shapes) {
			return
		}
		f.replace(i, last, new(fused))
	}
}

// producer returns the forward convolution that made v, and its position, if the op at i is the only one to read
// v and the convolution may run there.
func (f *fuser) producer(i int, v device.Value) (*fusedConvolution, int) {
	for j := i - 1; j >= 0 && !f.usedAfter(i, v); j-- {
		if !slices.Contains(f.ops[j].Writes(), v) {
			continue
		}
		if o := opAt[fusedConvolution](f, j); o != nil && o.Y == v && !o.Backward && o.Residual == device.NoValue && f.commutes(o, j, i) {
			return o, j
		}
		break
	}
	return nil, -1
}

func (f *fuser) addVector(i int, add *device.AddChannels) {
	if o, j := f.producer(i, add.X); o != nil && o.Vector == device.NoValue && f.narrow(add.Y) && f.formats[add.V] == float32Format {
		o.Y, o.Vector = add.Y, add.V
		f.ops[j], f.ops[i] = absorbed{}, o
	}
}

func (f *fuser) addResidual(i int, add *device.Add) {
	o, j := f.producer(i, add.X)
	other := add.Y
	if later, k := f.producer(i, add.Y); k > j {
		o, j, other = later, k, add.X
	}
	if o != nil && add.X != add.Y && f.narrow(other, add.Z) {
		o.Y, o.Residual = add.Z, other
		f.ops[j], f.ops[i] = absorbed{}, o
	}
}

// isAdapterGradient reports whether kernels/adapter.cuh can compute o, which has this narrow side.
func (f *fuser) isAdapterGradient(o *device.ConvolutionWeights, narrow device.Value) bool {
	return o.W != device.NoParam && o.Bias == device.NoParam && f.narrow(o.X, o.DY) && f.shapes[narrow].C <= maxRank
}

func (f *fuser) downGradient(i int, o *device.ConvolutionWeights) {
	if f.isAdapterGradient(o, o.DY) && (o.Kernel == [2]int{3, 3} || o.Kernel == [2]int{1, 1}) &&
		patchable(f.shapes[o.X], f.shapes[o.DY], o.Kernel, o.Conv) && planDown(o, f.shapes).shared <= leastShared {
		f.ops[i] = &downGradient{*o}
	}
}

// upGradient reports whether the ops from i on were the backward pass of an up-projection.
func (f *fuser) upGradient(i int, o *device.ConvolutionWeights) bool {
	data := opAt[device.ConvolutionData](f, i+1)
	if !f.isAdapterGradient(o, o.X) || !onePixel(o.Kernel, o.Conv) || f.shapes[o.DY].C > maxUpChannels ||
		data == nil || data.W != o.W || data.DY != o.DY || data.Accumulate || !f.narrow(data.DX) {
		return false
	}
	up, last := &upGradient{DH: data.DX, Sums: device.NoValue, DY: o.DY, G: o.X, H: device.NoValue, Up: o.W, Scale: 1, origin: i}, i+1
	if scale := opAt[device.Scale](f, last+1); scale != nil && scale.X == up.DH && !scale.Accumulate && !f.usedAfter(last+1, up.DH) {
		up.DH, up.Scale, last = scale.Y, scale.S, last+1
	}
	if silu := opAt[device.SiLUBackward](f, last+1); silu != nil && silu.DY == up.DH && !silu.Accumulate && !f.usedAfter(last+1, up.DH) {
		up.DH, up.H, last = silu.DX, silu.X, last+1
	}
	f.replace(i, last, up)
	for j := i - 1; j >= f.spans[up.DY].First && j >= 0; j-- { // the gradient of the time embedding reads DY as well
		if sums := opAt[device.SumPixels](f, j); sums != nil && sums.X == up.DY && f.commutes(up, j, i) {
			up.Sums, up.AddSums = sums.V, sums.Accumulate
			f.ops[j], f.ops[i] = up, absorbed{}
			break
		}
	}
	return true
}
