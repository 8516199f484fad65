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

	plan   convolutionPlan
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
	Rank     int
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

// ktile and convolutionArgs are kernels' KTile and Convolution.
type ktile struct {
	chunk                          [2][4]uint32
	source, channel, chunks, shift int32
}

type convolutionArgs struct {
	sources                    [maxTerms]sourceArgs
	ktiles, weights, bias, up  driver.Address
	y, residual                tensor
	h, g                       driver.Address
	vector                     tensor
	grid                       gridArgs
	across                     divider
	tiles, count, rows         int32
	channels, coarse, rank     int32
	pitch, patchBytes, patches int32
	silu                       int32
	scale                      float32
	_                          int32
}

// Those of kernels/convolution.cuh and patch.cuh.
const (
	tileRows = 256
	maxRank  = 32
	noTap    = 1 << 10
)

// sharedLimit is the most shared memory of a block, by the table of compute capabilities in NVIDIA's programming guide.
func (d *gpu) sharedLimit() int {
	switch 10*d.about.Major + d.about.Minor {
	case 70, 72, 75:
		return 64 << 10 // a T4's
	case 80, 87:
		return 163 << 10
	case 90, 100, 103:
		return 227 << 10
	}
	return 99 << 10
}

// convolutionPlan is how a fused convolution is cut into tiles and k-tiles.
type convolutionPlan struct {
	grid           gridArgs
	columns, rank  int // of a tile: y's, and the adapter's
	across         int // tiles
	ahead          int // k-tiles that loads run ahead
	pitch, patches int
	ktiles         []ktile
	chunks         [][]int32 // by term, as PackKTiles takes them
}

// planConvolution sets the plan with the widest tiles and patches that fit shared memory, and reports whether there is one.
// It decides the order of sums, so it may depend only on what the device type names.
func (d *gpu) planConvolution(o *fusedConvolution, shapes []device.Shape) bool {
	widest := min(max(32, 1<<bits.Len(uint(shapes[o.Y].C-1))), 128)
	// A patch's taps fill whole k-tiles, so a narrow one pads the weights: nine taps of 4 chunks by a ninth, and of 2 by a third.
	narrowest := []int{4, 2, 1}
	if o.Terms[0].window.taps() == 1 {
		narrowest = []int{8, 4}
	}
	for _, least := range narrowest {
		for columns := widest; columns >= 32; columns /= 2 {
			for patch := 8; patch >= least; patch /= 2 {
				if o.plan = d.cutConvolution(o, shapes, columns, patch); o.plan.shared() <= d.sharedLimit() {
					return true
				}
			}
		}
	}
	return false
}

// cutConvolution plans tiles of so many columns, and patches of up to so many chunks.
func (d *gpu) cutConvolution(o *fusedConvolution, shapes []device.Shape, columns, patch int) convolutionPlan {
	x, y := shapes[o.Terms[0].X], shapes[o.Y]
	p := convolutionPlan{columns: columns, across: (y.C + columns - 1) / columns, ahead: 1, patches: 2}
	if d.warpgroups {
		p.ahead = 2
	}
	if o.Adapter != nil {
		p.rank = max(8, 1<<bits.Len(uint(o.Adapter.Rank-1)))
	}
	var windows []window
	for _, t := range o.Terms {
		windows = append(windows, t.window)
		p.pitch = max(p.pitch, 16*(min(chunks(shapes[t.X].C), patch)|1)) // an odd number of pieces avoids bank conflicts
	}
	if o.Backward {
		x, y = y, x
	}
	p.grid = newGrid(x, y, windows...)
	for i, t := range o.Terms {
		p.chunks = append(p.chunks, nil)
		for first, all := 0, chunks(shapes[t.X].C); first < all; first += patch {
			p.addPatch(i, t.window, first, min(patch, all-first))
		}
	}
	return p
}

// addPatch appends the k-tiles for n chunks of a term's channels, from the first on.
func (p *convolutionPlan) addPatch(source int, w window, first, n int) {
	count := (n*w.taps() + 7) / 8
	if count == 1 { // each k-tile under way may have its own patch
		p.patches = p.ahead + 1
	}
	ktiles := make([]ktile, count)
	ktiles[0] = ktile{source: int32(source), channel: int32(8 * first), chunks: int32(n), shift: int32(bits.Len(uint(n - 1)))}
	for i := range 8 * count {
		entry, weights := uint32(noTap), int32(-1)
		if tap, chunk := i/n, i%n; tap < w.taps() {
			dy, dx := w.offset(tap)
			bytes := (int(p.grid.before)+dy*int(p.grid.width.divisor)+dx)*p.pitch + 16*chunk
			entry, weights = uint32(bytes<<11|1<<(reach+dy)|32<<(reach+dx)), int32(8*(first+chunk)*32+tap)
		}
		ktiles[i/8].chunk[i%2][i%8/2] = entry
		p.chunks[source] = append(p.chunks[source], weights)
	}
	p.ktiles = append(p.ktiles, ktiles...)
}

func (p convolutionPlan) ktileBytes() int { return 128 * (p.columns + p.rank) }
func (p convolutionPlan) patchBytes() int { return p.grid.rows(tileRows) * p.pitch }

// shared is a block's shared memory: weights, a row of zeros, k-tiles and patches.
func (p convolutionPlan) shared() int {
	return 2*p.ahead*p.ktileBytes() + 16 + len(p.ktiles)*int(unsafe.Sizeof(ktile{})) + p.patches*p.patchBytes()
}

// resident is the number of blocks that a multiprocessor has registers and shared memory for.
func (p convolutionPlan) resident(limit int) int {
	if p.columns+p.rank <= 40 && 2*(p.shared()+1024) <= limit {
		return 2
	}
	return 1
}

func (c *compiler) fusedConvolution(o *fusedConvolution) step {
	p, y := o.plan, c.layout(o.Y)
	rows := c.pass * int(p.grid.pixels.divisor)
	args := convolutionArgs{
		grid: p.grid, across: by(p.across), tiles: int32((rows + tileRows - 1) / tileRows * p.across), count: int32(len(p.ktiles)), rows: int32(rows),
		channels: int32(y.C), coarse: flag(o.Stride == 2 && !o.Backward),
		pitch: int32(p.pitch), patchBytes: int32(p.patchBytes()), patches: int32(p.patches),
	}
	instruction := "mma"
	if c.gpu.warpgroups {
		instruction = "wgmma"
	}
	kernel := fmt.Sprintf("convolution_%s_%d_%d", instruction, p.columns, p.rank)
	ktiles, weights := c.store.table(asBytes(p.ktiles)), c.packKTiles(o, p)
	var up int64
	if a := o.Adapter; a != nil {
		up = c.store.pack(a.Up, false, bfloat16Format)
		args.rank, args.silu, args.scale = int32(8*chunks(a.Rank)), flag(a.SiLU), a.Scale
	}
	return func(s *stream) {
		args := args
		for i, t := range o.Terms {
			args.sources[i] = c.layout(t.X).source(s, o.Stride == 2 && o.Backward)
		}
		args.ktiles, args.weights, args.bias = s.table(ktiles), s.table(weights), s.raw(o.Bias)
		args.y, args.residual, args.vector = y.of(s), s.optional(o.Residual), s.optional(o.Vector)
		if a := o.Adapter; a != nil {
			args.up, args.h, args.g = s.table(up), s.optional(a.H).data, s.optional(a.G).data
		}
		launch(s, kernel, [3]int{min(int(args.tiles), c.gpu.convolutionBlocks(p)), 1, 1}, p.shared(), args)
	}
}

// convolutionBlocks is the most blocks among which a convolution's tiles are divided.
func (d *gpu) convolutionBlocks(p convolutionPlan) int {
	if d.blocks > 0 {
		return d.blocks
	}
	return p.resident(d.sharedLimit()) * d.about.Multiprocessors
}

// optional is a value in the stream's arena; an absent one has no address.
func (s *stream) optional(v device.Value) tensor {
	if v == device.NoValue {
		return tensor{}
	}
	return s.plan.layout(v).of(s)
}

// packKTiles reserves room for the op's weights in the order of its k-tiles, and returns its offset.
func (c *compiler) packKTiles(o *fusedConvolution, p convolutionPlan) int64 {
	at := c.store.reserve(int64(p.across * len(p.ktiles) * p.ktileBytes()))
	add := func(weight device.ParamID, to int64, chunks []int32, adapter bool) {
		out, in, taps := matrix(c.store.params[weight])
		table, ktiles := c.store.table(asBytes(chunks)), len(chunks)/8
		c.store.packers[weight] = append(c.store.packers[weight], func(s *stream) {
			launch(s, "pack_ktiles", blocks(p.across*len(chunks)*p.columns), 0, struct { // kernels' PackKTiles
				to, from, chunks         driver.Address
				out, in, taps, exchanged int32
				tiles, ktiles, allKTiles int32
				columns, rank, adapter   int32
			}{
				s.table(to), s.raw(weight), s.table(table), int32(out), int32(in), int32(taps), flag(o.Backward),
				int32(p.across), int32(ktiles), int32(len(p.ktiles)), int32(p.columns), int32(p.rank), flag(adapter),
			})
		})
	}
	to := at
	for i, t := range o.Terms {
		add(t.W, to, p.chunks[i], false)
		to += int64(len(p.chunks[i]) / 8 * p.ktileBytes())
	}
	if o.Adapter != nil {
		add(o.Adapter.Down, at, p.chunks[0], true)
	}
	return at
}
