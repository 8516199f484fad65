package cpu

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// tiledConvolution is the op of a [kernel.TiledConv]: the convolutions of one input, or the
// gradients that add up to that of one input. It has at most two layers.
type tiledConvolution struct {
	inputs  []tiledInput
	results []tiledResult
	layers  []tiledLayer
}

type tiledInput struct {
	value device.Value
	device.Conv
}

// halo is the padding that must be in memory: the transforms make up one pixel.
func (x tiledInput) halo() halo {
	stored := func(n int) int { return n &^ 1 }
	return halo{stored(x.Top), stored(x.Left), stored(x.Bottom), stored(x.Right)}
}

func (x tiledInput) in(s *stream, l *layout) kernel.TiledInput {
	h := x.halo()
	return kernel.TiledInput{
		View: l.viewFrom(s, -h.top, -h.left), Channels: l.C,
		Border: kernel.Border{Top: x.Top - h.top, Left: x.Left - h.left, Bottom: x.Bottom - h.bottom, Right: x.Right - h.right},
	}
}

// tiledResult has NoValue and NoParam for what is not added.
type tiledResult struct {
	y, vector, addend device.Value
	bias              device.ParamID
}

type tiledLayer struct {
	w device.ParamID
	kernel.TiledPart
}

func (o *tiledConvolution) Reads() (values []device.Value) {
	for _, x := range o.inputs {
		values = append(values, x.value)
	}
	for _, y := range o.results {
		values = append(values, y.vector, y.addend)
	}
	return values
}

func (o *tiledConvolution) Writes() (values []device.Value) {
	for _, y := range o.results {
		values = append(values, y.y)
	}
	return values
}

// tileConvolutions makes tiledConvolutions of the ops that are faster so. An adapter's first
// convolution goes with the one that it adapts, next to it in the list, and is little else.
func (r *rewriting) tileConvolutions() {
	pays := func(o *tiledConvolution) bool {
		x, y := r.Shapes[o.inputs[0].value], r.Shapes[o.results[0].y]
		if r.borrows(o.layers[0].w) {
			return kernel.BlockedPays(x.C, y.C, y.H, y.W)
		}
		return kernel.TilingPays(x.C, y.C, y.H, y.W)
	}
	for i := 0; i < len(r.Ops); i++ {
		o := r.tiled(i)
		if o == nil {
			continue
		}
		if next := r.tiled(i + 1); next != nil {
			if both := together(o, next); both != nil && pays(both) {
				r.replace(r.Ops[i+1])
				o = both
			}
		}
		if pays(o) {
			r.replace(r.Ops[i], o)
		}
	}
}

// tiled is op i as a tiledConvolution, nil if it cannot be one.
func (r *rewriting) tiled(i int) *tiledConvolution {
	if i == len(r.Ops) {
		return nil
	}
	of := func(x tiledInput, y device.Value, w, bias device.ParamID, add, backward bool) *tiledConvolution {
		result := tiledResult{y: y, vector: device.NoValue, addend: device.NoValue, bias: bias}
		if add {
			result.addend = y
		}
		part := kernel.TiledPart{Cout: r.Shapes[y].C, Cin: r.Shapes[x.value].C, Backward: backward}
		return &tiledConvolution{[]tiledInput{x}, []tiledResult{result}, []tiledLayer{{w, part}}}
	}
	switch o := r.Ops[i].(type) {
	case *device.Convolution:
		if transformable(o.Kernel, o.Conv) {
			return of(tiledInput{o.X, o.Conv}, o.Y, o.W, o.Bias, o.Accumulate, false)
		}
	case *device.ConvolutionData:
		if transformable(o.Kernel, o.Conv) {
			full := device.Conv{Stride: 1, Top: 2 - o.Conv.Top, Left: 2 - o.Conv.Left, Bottom: 2 - o.Conv.Bottom, Right: 2 - o.Conv.Right}
			return of(tiledInput{o.DY, full}, o.DX, o.W, device.NoParam, o.Accumulate, true)
		}
	}
	return nil
}

// together joins two that follow each other, if they have the same input, or the second adds to the
// result of the first. The larger layer comes first.
func together(a, b *tiledConvolution) *tiledConvolution {
	first, second := a.results[0], b.results[0]
	if size := func(o *tiledConvolution) int { return o.layers[0].Cin * o.layers[0].Cout }; size(b) > size(a) {
		a, b = b, a
	}
	both := &tiledConvolution{layers: slices.Concat(a.layers, b.layers)}
	switch {
	case a.inputs[0] == b.inputs[0] && first.y != second.y:
		both.inputs, both.results = a.inputs, slices.Concat(a.results, b.results)
		both.layers[1].Row = a.layers[0].Cout
	case second.addend == first.y && a.layers[0].Cin%lanes == 0:
		both.inputs, both.results = slices.Concat(a.inputs, b.inputs), []tiledResult{first}
		both.layers[1].Column = a.layers[0].Cin
	default:
		return nil
	}
	return both
}

func (c *compiler) tiledConvolution(o *tiledConvolution) step {
	compile, cin, cout := c.packedTiles, 0, 0
	if c.list.borrows(o.layers[0].w) {
		compile = c.blockedTiles
	}
	for _, l := range o.layers {
		cin, cout = max(cin, l.Column+l.Cin), max(cout, l.Row+l.Cout)
	}
	conv := compile(o, cin, cout, c.layout(o.results[0].y))
	var biases []weights
	for _, y := range o.results {
		biases = append(biases, c.raw(y.bias))
	}
	layouts := c.layouts
	view := func(s *stream, v device.Value) kernel.View {
		if v == device.NoValue {
			return kernel.View{}
		}
		return layouts[v].view(s)
	}
	return func(s *stream) {
		inputs, results := s.tiled.inputs[:0], s.tiled.results[:0]
		for _, x := range o.inputs {
			inputs = append(inputs, x.in(s, layouts[x.value]))
		}
		for i, y := range o.results {
			results = append(results, kernel.TiledResult{
				View: view(s, y.y), Channels: layouts[y.y].C, Bias: biases[i].of(s), Vector: view(s, y.vector), Addend: view(s, y.addend),
			})
		}
		conv(s, results, inputs)
	}
}

// tiledOperands is where a stream lists those of a tiledConvolution, so that a run allocates nothing.
type tiledOperands struct {
	inputs  [2]kernel.TiledInput
	results [2]kernel.TiledResult
}

// tiles computes a tiledConvolution with its weights.
type tiles func(*stream, []kernel.TiledResult, []kernel.TiledInput)

func (c *compiler) packedTiles(o *tiledConvolution, cin, cout int, plane *layout) tiles {
	l := o.layers[0]
	conv := kernel.TiledConv{Tiling: kernel.NewTiling(plane.H, plane.W, l.Cin*l.Cout), Cin: cin, Cout: cout}
	if c.int16 && !c.store.params[l.w].Trainable && kernel.Int16Pays(l.Cin, l.Cout) {
		conv.Quantized = l.Cin
	}
	c.scratch = max(c.scratch, conv.ScratchLen())
	w := c.store.room(conv.PackedLen())
	for _, l := range o.layers {
		c.store.use(packing{param: l.w, tiled: conv, part: l.TiledPart}, w)
	}
	return func(s *stream, results []kernel.TiledResult, inputs []kernel.TiledInput) {
		conv.Run(results, inputs, w.of(s), s.scratch, s.share)
	}
}

// transformable reports whether Winograd's transforms apply to a convolution.
func transformable(k [2]int, c device.Conv) bool { return k == [2]int{3, 3} && c.Stride == 1 }
