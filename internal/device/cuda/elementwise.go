package cuda

import (
	"github.com/dploda/dploda/internal/device"
)

// The structs of this file are those of kernels/pointwise.cuh, field by field.

// chunksArgs is a result that a kernel makes chunk by chunk.
type chunksArgs struct {
	value             tensor
	chunks            divider
	count, accumulate int32
	_                 int32
}

// chunksOf is the result l in a stream.
func chunksOf(l *layout, s *stream, accumulate bool) chunksArgs {
	return chunksArgs{l.of(s), by(chunks(l.C)), int32(s.plan.pass * l.rows * chunks(l.C)), flag(accumulate), 0}
}

// launchChunks starts a kernel with a thread for each chunk of its result, as far as
// there are that many threads.
func launchChunks[A any](s *stream, kernel string, y chunksArgs, args A) {
	launch(s, kernel, blocks(int(y.count)), 0, args)
}

type pointwiseArgs struct {
	y      chunksArgs
	x, z   tensor
	pixels divider
	factor float32
}

// pointwise is y (+)= f(x, z) with a factor; kernels that take fewer operands do not
// look at the others.
func (c *compiler) pointwise(kernel string, y, x, z device.Value, factor float32, accumulate bool) step {
	to := c.layout(y)
	return func(s *stream) {
		args := pointwiseArgs{y: chunksOf(to, s, accumulate), pixels: by(to.rows), factor: factor}
		if x != device.NoValue {
			args.x = c.layout(x).of(s)
		}
		if z != device.NoValue {
			args.z = c.layout(z).of(s)
		}
		launchChunks(s, kernel, args.y, args)
	}
}

// elementwise returns nil for an op that it does not know.
func (c *compiler) elementwise(op device.Op) step {
	switch o := op.(type) {
	case *device.SiLU:
		return c.pointwise("silu", o.Y, o.X, device.NoValue, 0, false)
	case *device.SiLUBackward:
		return c.pointwise("silu_backward", o.DX, o.DY, o.X, 0, o.Accumulate)
	case *device.ReLU:
		return c.pointwise("relu", o.Y, o.X, device.NoValue, 0, false)
	case *device.ReLUBackward:
		return c.pointwise("relu_backward", o.DX, o.DY, o.Y, 0, o.Accumulate)
	case *device.Tanh:
		return c.pointwise("tangent", o.Y, o.X, device.NoValue, 0, false)
	case *device.TanhBackward:
		return c.pointwise("tangent_backward", o.DX, o.DY, o.Y, 0, o.Accumulate)
	case *device.Add:
		return c.pointwise("sum_of_two", o.Z, o.X, o.Y, 0, false)
	case *device.Scale:
		return c.pointwise("scale", o.Y, o.X, device.NoValue, o.S, o.Accumulate)
	case *device.Fill:
		return c.pointwise("fill", o.Y, device.NoValue, device.NoValue, o.S, false)
	case *device.AddChannels:
		return c.pointwise("add_channels", o.Y, o.X, o.V, 0, false)
	case *device.SumPixels:
		v, x := c.layout(o.V), c.layout(o.X)
		return func(s *stream) {
			s.sumPixels(x, parts{data: v.of(s).data, stride: int64(v.stride), accumulate: flag(o.Accumulate)})
		}
	case *device.Concat:
		return c.join(o.Z, o.X, o.Y, c.layout(o.X).C, false)
	case *device.SliceChannels:
		return c.join(o.X, o.Y, o.Y, -o.From, o.Accumulate)
	case *device.Upsample:
		return c.resize("upsample", o.Y, o.X, o.X, false)
	case *device.UpsampleBackward:
		return c.resize("upsample_backward", o.DX, o.DY, o.DY, o.Accumulate)
	case *device.MaxPool:
		return c.resize("max_pool", o.Y, o.X, o.X, false)
	case *device.MaxPoolWide:
		return c.resize("max_pool_wide", o.Y, o.X, o.X, false)
	case *device.MaxPoolWideBackward:
		return c.resize("max_pool_wide_backward", o.DX, o.X, o.DY, true)
	case *device.MaxPoolBackward:
		return c.resize("max_pool_backward", o.DX, o.X, o.DY, true)
	}
	return nil
}

// join is y (+)= the channels of x and, from split on, those of z.
func (c *compiler) join(y, x, z device.Value, split int, accumulate bool) step {
	to, first, second := c.layout(y), c.layout(x), c.layout(z)
	return func(s *stream) {
		args := struct {
			y               chunksArgs
			x, z            tensor
			channels, split int32
		}{chunksOf(to, s, accumulate), first.of(s), second.of(s), int32(to.C), int32(split)}
		launchChunks(s, "join", args.y, args)
	}
}

// plane is a value with the size of its images.
type plane struct {
	value         tensor
	height, width int32
}

func (l *layout) plane(s *stream) plane { return plane{l.of(s), int32(l.H), int32(l.W)} }

// resize is an op between images and such of half the size.
func (c *compiler) resize(kernel string, y, x, z device.Value, accumulate bool) step {
	to, first, second := c.layout(y), c.layout(x), c.layout(z)
	return func(s *stream) {
		args := struct {
			y             chunksArgs
			x, z          plane
			width, height divider
		}{chunksOf(to, s, accumulate), first.plane(s), second.plane(s), by(to.W), by(to.H)}
		launchChunks(s, kernel, args.y, args)
	}
}

// sumPixels adds to, or sets, the sums over the pixels of each lane's channels.
func (s *stream) sumPixels(x *layout, to parts) {
	const few = 8 // chunks of a block: a line of the cache
	all := chunks(x.C)
	n := min(all, few)
	launch(s, "sum_pixels", [3]int{(all + n - 1) / n, s.plan.pass, 1}, sharesBytes, struct {
		x                        tensor
		to                       parts
		pixels, channels, chunks int32
		_                        int32
	}{x.of(s), to, int32(x.rows), int32(x.C), int32(n), 0})
}

// sharesBytes is the shared memory of kernels' add_shares.
const sharesBytes = 256 * 8 * 4
