package cuda

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
	"github.com/dploda/dploda/internal/device/texture"
)

// The argument structs of this file are those of kernels/resample.cuh, field by field.

// planesArgs are kernels' Planes.
type planesArgs struct {
	data                    driver.Address
	example, channel, pixel int32
	format                  format
}

// planes are channels of each lane, in the arena or in scratch.
type planes struct {
	device.Shape
	planesArgs // data is an offset
	inScratch  bool
}

func (c *compiler) planes(v device.Value) planes {
	l := c.layout(v)
	return planes{Shape: l.Shape, planesArgs: planesArgs{driver.Address(l.offset), int32(l.lane()), 1, int32(l.stride), l.format}}
}

func (p planes) of(s *stream) planesArgs {
	if p.inScratch {
		p.data += s.scratch
	} else {
		p.data += s.arena
	}
	return p.planesArgs
}

// channels are n of them, from the first on.
func (p planes) channels(first, n int) planes {
	p.data += driver.Address(int64(first) * int64(p.channel) * p.format.size())
	p.C = n
	return p
}

// reshaped reads a vector as channels of a size.
func (p planes) reshaped(size [2]int) planes {
	area := size[0] * size[1]
	p.Shape, p.channel, p.pixel = device.Shape{C: p.C / area, H: size[0], W: size[1]}, int32(area), 1
	return p
}

// A workspace gives one op its scratch memory, and collects its launches.
type workspace struct {
	*compiler
	end   int64
	steps []step
}

func (c *compiler) workspace() *workspace {
	if c.list.Mode == device.Summed && c.pass < c.batch { // the parts of gradients outlive their ops
		return &workspace{compiler: c, end: c.scratch}
	}
	return &workspace{compiler: c}
}

// reserve returns planes of float32, one after another.
func (w *workspace) reserve(s device.Shape) planes {
	p := planes{s, planesArgs{driver.Address(w.end), int32(s.Len()), int32(s.H * s.W), 1, float32Format}, true}
	w.end = aligned(w.end + 4*int64(w.pass)*int64(s.Len()))
	w.scratch = max(w.scratch, w.end)
	return p
}

func (w *workspace) vector(n int) planes { return w.reserve(device.Shape{C: n, H: 1, W: 1}) }

// blockSharedBytes is for sums over a block, and for the search of an extreme.
const blockSharedBytes = 256 * 8

// enqueue adds a kernel with so many blocks for each lane.
func enqueue[A any](w *workspace, kernel string, blocks, shared int, args func(*stream) A) {
	w.steps = append(w.steps, func(s *stream) { launch(s, kernel, [3]int{blocks, w.pass, 1}, shared, args(s)) })
}

// blocksFor have a thread for each of a lane's items, as far as there are that many threads.
func blocksFor(items int) int { return blocks(items)[0] }

// run is the op's step.
func (w *workspace) run(s *stream) {
	for _, f := range w.steps {
		f(s)
	}
}

type resampleArgs struct {
	y, x                         planesArgs
	channels, height, width      int32
	vertical, inputs, accumulate int32
	factor                       float32
	_                            int32
}

// A resampling is y (+)= factor·(a linear map of x) along one axis: 0 for rows, 1 for columns.
type resampling struct {
	y, x       planes
	axis       int
	factor     float32
	accumulate bool
}

func (r resampling) inputs() int  { return [2]int{r.x.H, r.x.W}[r.axis] }
func (r resampling) outputs() int { return [2]int{r.y.H, r.y.W}[r.axis] }

func (r resampling) of(s *stream) resampleArgs {
	return resampleArgs{r.y.of(s), r.x.of(s), int32(r.y.C), int32(r.y.H), int32(r.y.W), flag(r.axis == 0), int32(r.inputs()), flag(r.accumulate), r.factor, 0}
}

// separate calls along for both axes of a resampling, whose first result lies in scratch. So y may be x.
func (w *workspace) separate(y, x planes, factor float32, accumulate bool, along func(resampling)) {
	end := w.end
	between := w.reserve(device.Shape{C: x.C, H: y.H, W: x.W})
	along(resampling{between, x, 0, 1, false})
	along(resampling{y, between, 1, factor, accumulate})
	w.end = end
}

// blur is y (+)= factor·(the [texture.Gaussian] averages of x).
func (w *workspace) blur(y, x planes, sigma float64, factor float32, accumulate bool) {
	w.separate(y, x, factor, accumulate, func(r resampling) { w.banded(r, texture.Gaussian(r.inputs(), r.outputs(), sigma)) })
}

// blurBackward adds the adjoint of a blur on dy to dx.
func (w *workspace) blurBackward(dx, dy planes, sigma float64, factor float32) {
	w.separate(dx, dy, factor, true, func(r resampling) { w.banded(r, transposed(texture.Gaussian(r.outputs(), r.inputs(), sigma))) })
}

func transposed(rows [][]float32) [][]float32 {
	columns := make([][]float32, len(rows[0]))
	for _, row := range rows {
		for j, v := range row {
			columns[j] = append(columns[j], v)
		}
	}
	return columns
}

// banded multiplies by a matrix, of whose rows it keeps the narrowest windows that leave out only zeros.
func (w *workspace) banded(r resampling, rows [][]float32) {
	starts, taps := make([]int, len(rows)), 1
	for i, row := range rows {
		starts[i] = max(slices.IndexFunc(row, func(v float32) bool { return v != 0 }), 0)
		for j, v := range row {
			if v != 0 {
				taps = max(taps, j-starts[i]+1)
			}
		}
	}
	var firsts []int32
	var windows []float32
	for i, row := range rows {
		first := min(starts[i], len(row)-taps)
		firsts, windows = append(firsts, int32(first)), append(windows, row[first:first+taps]...)
	}
	first, weights := w.store.table(asBytes(firsts)), w.store.table(asBytes(windows))
	type blurArgs struct {
		lines          resampleArgs
		first, weights driver.Address
		taps, _        int32
	}
	enqueue(w, "blur", blocksFor(r.y.Len()), 0, func(s *stream) blurArgs {
		return blurArgs{lines: r.of(s), first: s.table(first), weights: s.table(weights), taps: int32(taps)}
	})
}

// crop launches the kernel of a [device.Crop], or of its adjoint.
func (w *workspace) crop(kernel string, y, x, box device.Value, accumulate bool) {
	type cropArgs struct {
		lines resampleArgs
		box   planesArgs
	}
	w.separate(w.planes(y), w.planes(x), 1, accumulate, func(r resampling) {
		enqueue(w, kernel, blocksFor(r.y.Len()), 0, func(s *stream) cropArgs { return cropArgs{r.of(s), w.planes(box).of(s)} })
	})
}

func (w *workspace) warp(o *device.Warp) {
	type warpArgs struct {
		y, pixels, similarity      planesArgs
		channels, height, width, _ int32
	}
	y := w.planes(o.Y)
	enqueue(w, "warp_image", blocksFor(y.H*y.W), 0, func(s *stream) warpArgs {
		return warpArgs{y.of(s), w.planes(o.Pixels).of(s), w.planes(o.Map).of(s), int32(y.C), int32(y.H), int32(y.W), 0}
	})
}
