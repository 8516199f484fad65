package cuda

import (
	"fmt"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// operand, result and productArgs are kernels' Operand, Result and Product.
type operand struct {
	data                                          driver.Address
	batch, example                                int64
	grid, gridWidth, run, taps, kernelWidth, step divider
	format                                        format
	stride, height, width, channels               int32
	scale, top, left, sign, rows, direct          int32
}

type result struct {
	data              driver.Address
	batch             int64
	bias              driver.Address
	chunks            divider
	format            format
	stride, channels  int32
	whole, accumulate int32
}

type productArgs struct {
	a, b                 operand
	c                    result
	tiles                divider
	rows, columns, depth int32
}

// window says what a tap of a pixel's kernel sees: see kernels' Operand.
type window struct {
	kernel                       [2]int
	scale, top, left, sign, step int
}

// one is the window of the pixel itself.
var one = window{kernel: [2]int{1, 1}, scale: 1, sign: 1, step: 1}

// inputs is what the output pixels of a convolution see of its input, and outputs
// what its input pixels see of its output.
func inputs(k [2]int, c device.Conv) window {
	return window{kernel: k, scale: c.Stride, top: -c.Top, left: -c.Left, sign: 1, step: 1}
}

func outputs(k [2]int, c device.Conv) window {
	return window{kernel: k, scale: 1, top: c.Top, left: c.Left, sign: -1, step: c.Stride}
}

func (w window) taps() int { return w.kernel[0] * w.kernel[1] }

// seen is the operand of what the pixels of a grid see of x through a window, for
// all lanes in a row. Its address is that of x in a stream.
func (c *compiler) seen(x *layout, grid device.Shape, w window) operand {
	return operand{
		batch: 0, example: x.lane(),
		grid: by(grid.H * grid.W), gridWidth: by(grid.W), run: by(chunks(x.C)), taps: by(w.taps()), kernelWidth: by(w.kernel[1]),
		format: x.format, stride: int32(x.stride), height: int32(x.H), width: int32(x.W), channels: int32(x.C),
		step: by(w.step), scale: int32(w.scale), top: int32(w.top), left: int32(w.left), sign: int32(w.sign),
		rows: int32(c.pass * grid.H * grid.W),
	}
}

// run is how many chunks of channels a convolution reads of one tap before it goes on
// to the next: 128 bytes of bfloat16, so that the taps read the same few lines of the
// cache in turn, or all that there are.
func run(channels int) int {
	if n := chunks(channels); n%8 != 0 {
		return n
	}
	return 8
}

// weightRows is the operand of a weight that pack brought into rows of (tap, channel).
func weightRows(rows, channels, taps int, f format) operand {
	length := taps * 8 * chunks(channels)
	return operand{
		example: int64(length), grid: by(1), gridWidth: by(1), run: by(length / 8), taps: by(1), kernelWidth: by(1), format: f,
		stride: int32(length), height: 1, width: 1, channels: int32(length), step: by(1), scale: 1, sign: 1, rows: int32(rows),
	}
}

// values is the result x, all lanes in a row.
func values(x *layout, accumulate bool) result {
	return result{chunks: by(chunks(x.C)), format: x.format, stride: int32(x.stride), channels: int32(x.C), whole: 1, accumulate: flag(accumulate)}
}

// multiplied is the format in which two operands are multiplied.
func multiplied(a, b format) format {
	if a == bfloat16Format && b == bfloat16Format {
		return bfloat16Format
	}
	return float32Format
}

// A tile is a kernel of kernels/product.cuh: of as many rows and columns of a product.
type tile struct {
	kind          string // "nn", or "tt" if both operands are transposed
	rows, columns int
	threads       int
}

// tileTT chooses a tile for a product over pixels, and tileNN for any other.
func tileTT(columns int) tile {
	switch {
	case columns <= 16:
		return tile{"tt", 128, 16, 256}
	case columns%72 == 0: // nine taps of an adapter
		return tile{"tt", 64, 72, 128}
	}
	return tile{"tt", 128, 64, 128}
}

func tileNN(columns int) tile {
	switch {
	case columns <= 16:
		return tile{"nn", 128, 16, 256}
	case columns <= 64:
		return tile{"nn", 128, 64, 128}
	}
	return widest
}

// widest takes 96 KiB of shared memory, so that most GPUs run one block on a multiprocessor. It has
// two warps for each scheduler, of which one can multiply while the other waits.
var widest = tile{"nn", 128, 128, 256}

// general takes operands that the faster tiles do not.
func (t tile) general() tile { return tile{"general_" + t.kind, 64, 32, 128} }

// simt is the tile of kernels/simt.cuh in t's place.
func (t tile) simt() tile {
	if t.columns == 16 {
		return tile{"simt_" + t.kind, 128, 16, 128}
	}
	return tile{"simt_" + t.kind, 64, 64, 256}
}

// tiles counts those of a product, down and across.
func (t tile) tiles(rows, columns int) (int, int) {
	return (rows + t.rows - 1) / t.rows, (columns + t.columns - 1) / t.columns
}

// multiply puts products into the stream, so many of a batch.
func (s *stream) multiply(t tile, f format, args productArgs, batch int) {
	for _, o := range []*operand{&args.a, &args.b} {
		o.direct = flag(o.format == f)
	}
	simt := s.executable.Precision == SIMT
	switch {
	case simt:
		t = t.simt()
	case args.a.direct*args.b.direct == 0 || args.a.step.divisor > 1 || args.b.step.divisor > 1:
		t = t.general()
	case s.executable.warpgroups && f == bfloat16Format && t == widest:
		t = tile{"warpgroups_" + t.kind, t.rows, t.columns, 256}
	}
	down, across := t.tiles(int(args.rows), int(args.columns))
	args.tiles = by(across)
	name := fmt.Sprintf("product_%s_%dx%d_%s", t.kind, t.rows, t.columns, f)
	const stages, line = 3, 128 // of kernels/product.cuh
	shared := stages * line * (t.rows + t.columns)
	if simt { // one stage, and then the sums
		shared = max(shared/stages, 4*t.rows*(t.columns+4))
	}
	launchBlocks(s, name, [3]int{down * across, batch, 1}, t.threads, shared, args)
}

func (c *compiler) convolution(o *device.Convolution) step {
	x, y := c.layout(o.X), c.layout(o.Y)
	return c.convolve(y, x, o.W, o.Bias, false, inputs(o.Kernel, o.Conv), o.Accumulate)
}

func (c *compiler) convolutionData(o *device.ConvolutionData) step {
	dx, dy := c.layout(o.DX), c.layout(o.DY)
	return c.convolve(dx, dy, o.W, device.NoParam, true, outputs(o.Kernel, o.Conv), o.Accumulate)
}

// convolve multiplies what each pixel of y sees of x by the weight's rows.
func (c *compiler) convolve(y, x *layout, weight, bias device.ParamID, exchanged bool, w window, add bool) step {
	f := x.format
	args := productArgs{
		a: c.seen(x, y.Shape, w), b: weightRows(y.C, x.C, w.taps(), f), c: values(y, add),
		rows: int32(c.pass * y.rows), columns: int32(y.C), depth: int32(w.taps() * 8 * chunks(x.C)),
	}
	args.a.run = by(run(x.C))
	packed, t := c.packed(weight, exchanged, f), tileNN(y.C)
	if y.rows == 1 { // a row for each example fills few wide tiles, which would leave most of a GPU idle
		t = tileNN(1)
	}
	return func(s *stream) {
		args := args
		args.a.data, args.c.data, args.c.bias = x.of(s).data, y.of(s).data, s.raw(bias)
		args.b.data = packed(s)
		s.multiply(t, f, args, 1)
	}
}

func (c *compiler) convolutionWeights(o *device.ConvolutionWeights) step {
	var steps []step
	if o.Bias != device.NoParam {
		dy, g := c.layout(o.DY), c.gradient(o.Bias, c.batch, nil)
		steps = append(steps, func(s *stream) {
			s.sumPixels(dy, g.of(s))
			g.finish(s)
		})
	}
	if o.W != device.NoParam {
		steps = append(steps, c.weightGradient(o))
	}
	return func(s *stream) {
		for _, f := range steps {
			f(s)
		}
	}
}

// weightGradient multiplies one side of the convolution as it is by what its pixels
// see of the other through the kernel. The narrow side is the one to be seen
// through the kernel, for it is read once for each tap.
func (c *compiler) weightGradient(o *device.ConvolutionWeights) step {
	x, dy := c.layout(o.X), c.layout(o.DY)
	wide, narrow, w, outputsWide := x, dy, outputs(o.Kernel, o.Conv), false
	if products(dy, x, w.taps()) < products(x, dy, w.taps()) {
		wide, narrow, w, outputsWide = dy, x, inputs(o.Kernel, o.Conv), true
	}
	columns := w.taps() * 8 * chunks(narrow.C)
	t := tileTT(columns)
	count := c.batch
	if c.list.Mode == device.Summed {
		rows, across := t.tiles(wide.C, columns)
		count = parted(c.batch, rows*across)
	}
	g := c.gradient(o.W, count, nil)
	c.reorder(o.W, wide.C, narrow.C, w.taps(), outputsWide)
	lanes := g.lanes
	f := multiplied(x.format, dy.format)
	args := productArgs{
		a: c.seen(wide, wide.Shape, one), b: c.seen(narrow, wide.Shape, w),
		c: result{
			chunks: by(chunks(narrow.C)), format: float32Format, stride: int32(w.taps() * narrow.C), channels: int32(narrow.C),
		},
		rows: int32(wide.C), columns: int32(columns), depth: int32(lanes * wide.rows),
	}
	args.a.rows, args.b.rows = args.depth, args.depth
	args.a.batch, args.b.batch = int64(lanes)*wide.lane(), int64(lanes)*narrow.lane()
	return func(s *stream) {
		args, to := args, g.of(s)
		args.a.data, args.b.data = wide.of(s).data, narrow.of(s).data
		args.c.data, args.c.batch, args.c.accumulate = to.data, to.stride, to.accumulate
		s.multiply(t, f, args, c.pass/lanes)
		g.finish(s)
	}
}

// products estimates the work of a lane's weight gradient, with the tiles' padding.
func products(wide, narrow *layout, taps int) int {
	return (wide.C + 63) / 64 * 64 * taps * chunks(narrow.C) * wide.rows
}

// parted is the number of parts, a divisor of lanes, that gives a GPU enough blocks.
// It depends on no GPU, for it decides the order of a sum.
func parted(lanes, tiles int) int {
	const enough = 512
	for n := 1; n < lanes; n++ {
		if lanes%n == 0 && n*tiles >= enough {
			return n
		}
	}
	return lanes
}

// reorder notes that the gradient of a weight [out, in, tap] lies as [wide, tap, narrow].
func (c *compiler) reorder(p device.ParamID, wide, narrow, taps int, outputsWide bool) {
	at := c.store.params[p].Offset
	c.reorders = append(c.reorders, func(order []int32) {
		own := order[at : at+wide*narrow*taps]
		for i := range own {
			w, tap, n := i/(taps*narrow), i/narrow%taps, i%narrow
			if outputsWide {
				own[i] = int32(at + (w*narrow+n)*taps + tap)
			} else {
				own[i] = int32(at + (n*wide+w)*taps + tap)
			}
		}
	})
}

// checkSizes: the kernels count rows in 31 bits.
func (c *compiler) checkSizes() error {
	for _, l := range c.layouts {
		if int64(c.pass)*int64(l.rows)*int64(l.stride) >= 1<<31 {
			return fmt.Errorf("cuda: a value of %d channels of %dx%d is too large for a GPU", l.C, l.H, l.W)
		}
	}
	return nil
}
