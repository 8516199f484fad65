package cuda

import (
	"fmt"
	"math/bits"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// downGradient is a [device.ConvolutionWeights] without a bias whose DY has few channels, as an adapter's
// down-projection has.
type downGradient struct{ device.ConvolutionWeights }

// upGradient is the backward pass of an [adapterBranch] from DY to DH, with the gradient of Up. It also sets, or adds
// to, the sums of DY over the pixels, unless Sums is absent. H is absent if the branch has no SiLU.
type upGradient struct {
	DH, Sums, DY, G, H device.Value
	Up                 device.ParamID
	Scale              float32
	AddSums            bool

	origin int
}

func (o *upGradient) Reads() []device.Value  { return []device.Value{o.DY, o.G, o.H} }
func (o *upGradient) Writes() []device.Value { return []device.Value{o.DH, o.Sums} }

// adapterArgs is kernels' AdapterGradient.
type adapterArgs struct {
	wide, narrow, h   sourceArgs
	dh, up            driver.Address
	weights, sums     parts
	grid              gridArgs
	top, left         int32
	shift, stageBytes int32
	scale             float32
}

const (
	adapterStages = 3   // that of kernels/adapter.cuh
	maxUpChannels = 256 // a block of the up-projection has all channels, 32 for each warp
	leastShared   = 99 << 10
)

// adapterPlan is how the blocks of kernels/adapter.cuh divide an example.
type adapterPlan struct {
	args           adapterArgs
	blocks, shared int
}

// planAdapter gives a block up to so many channels.
func planAdapter(wide, narrow device.Shape, w window, channels int) adapterPlan {
	shift := bits.Len(uint((min(wide.C, channels) - 1) / 32))
	channels, rows := 32<<shift, 256>>shift
	g := newGrid(wide, narrow, w)
	stage := rows*(2*channels+16) + 16*g.rows(rows) + 16*rows
	upFragments, sums := 16*channels, 256*8*max(w.taps(), 2)*4
	return adapterPlan{
		args:   adapterArgs{grid: g, top: int32(w.top), left: int32(w.left), shift: int32(shift), stageBytes: int32(stage)},
		blocks: (wide.C + channels - 1) / channels, shared: max(adapterStages*stage+16+upFragments, sums),
	}
}

func planDown(o *device.ConvolutionWeights, shapes []device.Shape) adapterPlan {
	return planAdapter(shapes[o.X], shapes[o.DY], outputs(o.Kernel, o.Conv), 128)
}

func (c *compiler) downGradient(o *downGradient) step {
	x, dh, p := c.layout(o.X), c.layout(o.DY), planDown(&o.ConvolutionWeights, c.list.Shapes)
	g := c.gradient(o.W, c.batch, nil)
	c.reorder(o.W, x.C, dh.C, o.Kernel[0]*o.Kernel[1], false)
	return func(s *stream) {
		args := p.args
		args.wide, args.narrow, args.weights = x.source(s, false), dh.source(s, o.Conv.Stride == 2), g.of(s)
		launch(s, fmt.Sprintf("adapter_down_%d", o.Kernel[0]), [3]int{chunks(dh.C), p.blocks, c.pass}, p.shared, args)
		g.finish(s)
	}
}

func (c *compiler) upGradient(o *upGradient) step {
	dy, narrow := c.layout(o.DY), c.layout(o.G)
	p, g := planAdapter(dy.Shape, narrow.Shape, one, maxUpChannels), c.gradient(o.Up, c.batch, nil)
	return func(s *stream) {
		args, sums := p.args, s.optional(o.Sums)
		args.wide, args.narrow, args.dh, args.up, args.scale = dy.source(s, false), narrow.source(s, false), c.layout(o.DH).of(s).data, s.raw(o.Up), o.Scale
		args.weights, args.sums = g.of(s), parts{data: sums.data, stride: int64(sums.stride), accumulate: flag(o.AddSums)}
		if o.H != device.NoValue {
			args.h = c.layout(o.H).source(s, false)
		}
		launch(s, "adapter_up", [3]int{chunks(narrow.C), 1, c.pass}, p.shared, args)
		g.finish(s)
	}
}
