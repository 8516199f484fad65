package cuda

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
)

// A concatenation copies nothing if its parts are written where they belong: they become views, which lie within the
// whole's rows and have its stride. The slices of its gradient are read where they lie, in the same way.

// A view is a value whose channels are those of a whole from a chunk on.
type view struct {
	value, whole device.Value
	channel      int
}

// views stands where a [device.Concat] or a [device.SliceChannels] was.
type views struct {
	absorbed
	all []view
}

// strided reports whether the kernels of an op take v with any stride.
func strided(op device.Op, v device.Value) bool {
	switch o := op.(type) {
	case *fusedConvolution:
		return o.Adapter == nil || v != o.Adapter.H && v != o.Adapter.G
	case *upGradient:
		return v != o.DH
	case *downGradient, *attention, *attentionBackward, *device.Convolution, *device.ConvolutionData, *device.ConvolutionWeights,
		*device.GroupNorm, *device.GroupNormBackward, *device.Add, *device.AddChannels, *device.Scale, *device.Fill, *device.SumPixels,
		*device.SiLU, *device.SiLUBackward, *device.Multiply, *device.Upsample, *device.UpsampleBackward, *device.Concat, *device.SliceChannels:
		return true
	}
	return false
}

type viewer struct {
	*device.OpList
	formats []format
	uses    map[device.Value][]int // positions of ops, ascending
	named   map[device.Value]bool  // inputs and outputs
	wholes  map[device.Value]device.Value
}

// makeViews replaces the copies of a list by views, where no op could tell.
func makeViews(l *device.OpList, formats []format) {
	w := viewer{l, formats, map[device.Value][]int{}, map[device.Value]bool{}, map[device.Value]device.Value{}}
	for i, op := range l.Ops {
		for _, v := range slices.Concat(op.Reads(), op.Writes()) {
			w.uses[v] = append(w.uses[v], i)
		}
	}
	for _, v := range slices.Concat(l.Inputs, l.Outputs) {
		w.named[v.Value] = true
	}
	found := map[int][]view{}
	for i, op := range l.Ops {
		var all []view
		switch o := op.(type) {
		case *device.Concat:
			if o.X != o.Y && w.joins(i, o.X, o.Z) && w.joins(i, o.Y, o.Z) {
				all = []view{{o.X, o.Z, 0}, {o.Y, o.Z, l.Shapes[o.X].C}}
			}
		case *device.SliceChannels:
			if w.ownsChannels(i, o) {
				all = []view{{o.X, o.Y, o.From}}
			}
		}
		if all != nil && !slices.ContainsFunc(all, func(v view) bool { return !w.possible(v) }) {
			found[i] = all
			for _, v := range all {
				w.wholes[v.value], w.wholes[v.whole] = v.whole, v.whole
			}
		}
	}
	for i, all := range found {
		l.Ops[i] = views{all: all}
	}
}

// possible reports whether a view is an image of whole chunks that all its ops can take. There are no views of views.
func (w viewer) possible(v view) bool {
	part, whole := w.Shapes[v.value], w.Shapes[v.whole]
	_, taken := w.wholes[v.value]
	above, placed := w.wholes[v.whole]
	return !taken && (!placed || above == v.whole) && !w.named[v.value] && !w.named[v.whole] && w.formats[v.value] == w.formats[v.whole] &&
		part.H*part.W > 1 && v.channel%8 == 0 && (part.C%8 == 0 || v.channel+part.C == whole.C) &&
		!slices.ContainsFunc(w.uses[v.value], func(i int) bool { return !strided(w.Ops[i], v.value) })
}

func (w viewer) writtenAfter(i int, v device.Value) bool {
	return slices.ContainsFunc(w.uses[v], func(j int) bool { return j > i && slices.Contains(w.Ops[j].Writes(), v) })
}

// joins reports whether, behind the concatenation at i, neither the part nor the whole changes while the other is in use.
func (w viewer) joins(i int, part, whole device.Value) bool {
	return !w.writtenAfter(i, part) && (slices.Max(w.uses[part]) == i || !w.writtenAfter(i, whole))
}

// ownsChannels reports whether the slice at i begins its value, and is the last and only one to take these channels.
func (w viewer) ownsChannels(i int, o *device.SliceChannels) bool {
	return !o.Accumulate && w.uses[o.X][0] == i && !slices.ContainsFunc(w.uses[o.Y], func(j int) bool {
		if other, ok := w.Ops[j].(*device.SliceChannels); ok && other.Y == o.Y {
			return j != i && other.From < o.From+w.Shapes[o.X].C && o.From < other.From+w.Shapes[other.X].C
		}
		return j > i
	})
}
