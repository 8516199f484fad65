package cuda

import (
	"fmt"
	"math/bits"
	"unsafe"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// fusedConvolution is the op of kernels/convolution.cuh:
//
//	Y = Σ Terms + Bias + Adapter + Vector + Residual
//
// Absent values are [device.NoValue], and Residual may be Y.
type fusedConvolution struct {
	Y        device.Value
	Terms    []term
	Backward bool // the terms are gradients of convolutions' inputs
	Stride   int
	Bias     device.ParamID
	Adapter  *adapterBranch // on the only term's X, or nil
	Vector   device.Value
	Residual device.Value

	origin int
}

// A term is the convolution of X with a weight.
type term struct {
	X      device.Value
	W      device.ParamID
	window window
}

// maxTerms is the number of a kernel's sources.
const maxTerms = 3

// adapterBranch is Up·G, where H is the convolution with Down and G = Scale·silu(H), or Scale·H. H and G are absent
// if no other op reads them.
type adapterBranch struct {
	Down, Up device.ParamID
	H, G     device.Value
	SiLU     bool
	Scale    float32
}

func (o *fusedConvolution) Reads() []device.Value {
	values := []device.Value{o.Vector, o.Residual}
	for _, t := range o.Terms {
		values = append(values, t.X)
	}
	return values
}

func (o *fusedConvolution) Writes() []device.Value {
	if o.Adapter == nil {
		return []device.Value{o.Y}
	}
	return []device.Value{o.Y, o.Adapter.H, o.Adapter.G}
}

// slab and convolutionArgs are kernels' Slab and Convolution.
type slab struct {
	octet                          [2][4]uint32
	source, channel, octets, shift int32
}

type convolutionArgs struct {
	sources                               [maxTerms]sourceArgs
	slabs, weights, bias, up, y, residual driver.Address
	h, g                                  driver.Address
	vector                                tensor
	grid                                  gridArgs
	across                                divider
	tiles, count, rows                    int32
	stride, channels, coarse              int32
	pitch, patchBytes, patches            int32
	silu                                  int32
	scale                                 float32
	_                                     int32
}

// Those of kernels/convolution.cuh and patch.cuh.
const (
	tileRows, weightStages = 256, 4
	adapterColumns         = 8
	noTap                  = 1 << 10
)

// hopperShared is the most shared memory of a block on a GPU that has groups of warps.
const hopperShared = 227 << 10

// convolutionPlan is how a fused convolution is cut into tiles and slabs.
type convolutionPlan struct {
	grid           gridArgs
	columns, rank  int // of a tile: y's, and the adapter's
	across         int // tiles
	pitch, patches int
	slabs          []slab
	octets         [][]int32 // by term, as PackSlabs takes them
}

func planConvolution(o *fusedConvolution, shapes []device.Shape) convolutionPlan {
	x, y := shapes[o.Terms[0].X], shapes[o.Y]
	p := convolutionPlan{columns: min(max(32, 1<<bits.Len(uint(y.C-1))), 128), patches: 2}
	p.across = (y.C + p.columns - 1) / p.columns
	if o.Adapter != nil {
		p.rank = adapterColumns
	}
	var windows []window
	for _, t := range o.Terms {
		windows = append(windows, t.window)
		p.pitch = max(p.pitch, 16*(min(octets(shapes[t.X].C), 8)|1)) // an odd number of pieces avoids bank conflicts
	}
	if o.Backward {
		x, y = y, x
	}
	p.grid = newGrid(x, y, windows...)
	for i, t := range o.Terms {
		p.octets = append(p.octets, nil)
		for first, all := 0, octets(shapes[t.X].C); first < all; first += 8 {
			p.addPatch(i, t.window, first, min(8, all-first))
		}
	}
	return p
}

// addPatch appends the slabs for n octets of a term's channels, from the first on.
func (p *convolutionPlan) addPatch(source int, w window, first, n int) {
	count := (n*w.taps() + 7) / 8
	if count == 1 { // loads run two slabs ahead, so three patches may be in use
		p.patches = 3
	}
	slabs := make([]slab, count)
	slabs[0] = slab{source: int32(source), channel: int32(8 * first), octets: int32(n), shift: int32(bits.Len(uint(n - 1)))}
	for i := range 8 * count {
		entry, weights := uint32(noTap), int32(-1)
		if tap, octet := i/n, i%n; tap < w.taps() {
			dy, dx := w.offset(tap)
			bytes := (int(p.grid.before)+dy*int(p.grid.width.divisor)+dx)*p.pitch + 16*octet
			entry, weights = uint32(bytes<<11|1<<(reach+dy)|32<<(reach+dx)), int32(8*(first+octet)*32+tap)
		}
		slabs[i/8].octet[i%2][i%8/2] = entry
		p.octets[source] = append(p.octets[source], weights)
	}
	p.slabs = append(p.slabs, slabs...)
}

func (p convolutionPlan) slabBytes() int  { return 128 * (p.columns + p.rank) }
func (p convolutionPlan) patchBytes() int { return p.grid.rows(tileRows) * p.pitch }

// shared is a block's shared memory: weights, a row of zeros, slabs and patches.
func (p convolutionPlan) shared() int {
	return weightStages*p.slabBytes() + 16 + len(p.slabs)*int(unsafe.Sizeof(slab{})) + p.patches*p.patchBytes()
}

// resident is the number of blocks that a multiprocessor has registers and shared memory for.
func (p convolutionPlan) resident() int {
	if p.columns == 32 && 2*(p.shared()+1024) <= hopperShared {
		return 2
	}
	return 1
}

func (c *compiler) fusedConvolution(o *fusedConvolution) step {
	p, y := planConvolution(o, c.list.Shapes), c.layout(o.Y)
	rows := c.pass * int(p.grid.pixels.divisor)
	args := convolutionArgs{
		grid: p.grid, across: by(p.across), tiles: int32((rows + tileRows - 1) / tileRows * p.across), count: int32(len(p.slabs)), rows: int32(rows),
		stride: int32(y.stride), channels: int32(y.C), coarse: flag(o.Stride == 2 && !o.Backward),
		pitch: int32(p.pitch), patchBytes: int32(p.patchBytes()), patches: int32(p.patches),
	}
	kernel, slabs, weights := fmt.Sprintf("convolution_%d", p.columns), c.store.table(asBytes(p.slabs)), c.packSlabs(o, p)
	var up int64
	if a := o.Adapter; a != nil {
		kernel, up = fmt.Sprintf("convolution_adapted_%d", p.columns), c.store.pack(a.Up, false, bfloat16Format)
		args.silu, args.scale = flag(a.SiLU), a.Scale
	}
	return func(s *stream) {
		args := args
		for i, t := range o.Terms {
			args.sources[i] = c.layout(t.X).source(s, o.Stride == 2 && o.Backward)
		}
		args.slabs, args.weights, args.bias = s.table(slabs), s.table(weights), s.raw(o.Bias)
		args.y, args.residual, args.vector = y.of(s).data, s.optional(o.Residual).data, s.optional(o.Vector)
		if a := o.Adapter; a != nil {
			args.up, args.h, args.g = s.table(up), s.optional(a.H).data, s.optional(a.G).data
		}
		launch(s, kernel, [3]int{min(int(args.tiles), p.resident()*c.gpu.about.Multiprocessors), 1, 1}, p.shared(), args)
	}
}

// optional is a value in the stream's arena; an absent one has no address.
func (s *stream) optional(v device.Value) tensor {
	if v == device.NoValue {
		return tensor{}
	}
	return s.plan.layout(v).of(s)
}

// packSlabs reserves room for the op's weights in the order of its slabs, and returns its offset.
func (c *compiler) packSlabs(o *fusedConvolution, p convolutionPlan) int64 {
	at := c.store.reserve(int64(p.across * len(p.slabs) * p.slabBytes()))
	add := func(weight device.ParamID, to int64, octets []int32, adapter bool) {
		out, in, taps := matrix(c.store.params[weight])
		table, slabs := c.store.table(asBytes(octets)), len(octets)/8
		c.store.packers[weight] = append(c.store.packers[weight], func(s *stream) {
			launch(s, "pack_slabs", blocks(p.across*len(octets)*p.columns), 0, struct { // kernels' PackSlabs
				to, from, octets         driver.Address
				out, in, taps, exchanged int32
				tiles, slabs, allSlabs   int32
				columns, rank, adapter   int32
			}{
				s.table(to), s.raw(weight), s.table(table), int32(out), int32(in), int32(taps), flag(o.Backward),
				int32(p.across), int32(slabs), int32(len(p.slabs)), int32(p.columns), int32(p.rank), flag(adapter),
			})
		})
	}
	to := at
	for i, t := range o.Terms {
		add(t.W, to, p.octets[i], false)
		to += int64(len(p.octets[i]) / 8 * p.slabBytes())
	}
	if o.Adapter != nil {
		add(o.Adapter.Down, at, p.octets[0], true)
	}
	return at
}
