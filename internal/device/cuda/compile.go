package cuda

import (
	"fmt"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// step puts the kernels of one op into a stream. It runs when the stream's graph
// is captured, and at every run of a profile.
type step func(*stream)

// compiler turns an op list into the steps of one pass. Once compiled it is a stream's plan.
type compiler struct {
	gpu         *gpu
	list        *device.OpList // fused
	batch, pass int            // lanes of the micro-batch, and of one pass over it
	layouts     []*layout      // by value
	arena       int64          // bytes
	scratch     int64          // bytes that ops work in
	store       weightStore
	reorders    []func(order []int32) // set the flat coordinates of a stream's gradient
	steps       []step                // by op
	splitsSum   bool                  // a pass would end within a part of a summed gradient, or within a cohort
}

// Compile plans the memory of a micro-batch and prepares the launches of every op.
func (d *gpu) Compile(l *device.OpList) (device.Executable, error) {
	plans, err := d.plans(l, d.Lanes())
	if err != nil {
		return nil, err
	}
	return newExecutable(l, plans)
}

func (c *compiler) compile() error {
	for _, op := range c.list.Ops {
		s := c.step(op)
		if s == nil {
			return fmt.Errorf("cuda: no kernel for the op %T", op)
		}
		c.steps = append(c.steps, s)
	}
	return nil
}

// place lays out the arena by the values' lifetimes. A whole lives as long as any view of it.
func (c *compiler) place(formats []format) {
	sizes, spans := make([]int, len(c.list.Shapes)), c.list.Spans()
	for v, s := range c.list.Shapes {
		l := &layout{Shape: s, format: formats[v], rows: s.H * s.W, stride: 8 * chunks(s.C)}
		c.layouts = append(c.layouts, l)
		sizes[v] = int(l.size(c.pass))
	}
	var all []view
	for _, op := range c.list.Ops {
		if o, ok := op.(views); ok {
			all = append(all, o.all...)
		}
	}
	for _, v := range all {
		part, whole := spans[v.value], spans[v.whole]
		spans[v.whole] = device.Span{First: min(part.First, whole.First), Last: max(part.Last, whole.Last)}
		spans[v.value] = device.Span{Last: -1}
	}
	buffers, total := device.PlaceBuffers(spans, sizes)
	for v, b := range buffers {
		c.layouts[v].offset = int64(b.Offset)
	}
	for _, v := range all {
		part, whole := c.layouts[v.value], c.layouts[v.whole]
		part.offset, part.stride = whole.offset+int64(v.channel)*whole.format.size(), whole.stride
	}
	c.arena = int64(total)
}

// formats returns how each value is stored. Vectors stay in float32: they are small, and losses are among them.
func (d *gpu) formats(l *device.OpList) []format {
	formats, steered, sequences, sensitive := make([]format, len(l.Shapes)), steeredOnly(l), sequences(l), sensitive(l)
	for v, s := range l.Shapes {
		if d.Precision == BFloat16 && (s.H*s.W > 1 || sequences[device.Value(v)]) && !steered[v] && !sensitive[device.Value(v)] {
			formats[v] = bfloat16Format
		}
	}
	return formats
}

func (c *compiler) layout(v device.Value) *layout { return c.layouts[v] }

// step returns nil for an op that it does not know.
func (c *compiler) step(op device.Op) step {
	if s := c.tokenStep(op); s != nil {
		return s
	}
	if s := c.transformerStep(op); s != nil {
		return s
	}
	switch o := op.(type) {
	case absorbed, views:
		return func(*stream) {}
	case *fusedConvolution:
		return c.fusedConvolution(o)
	case *downGradient:
		return c.downGradient(o)
	case *upGradient:
		return c.upGradient(o)
	case *device.Convolution:
		return c.convolution(o)
	case *device.ConvolutionData:
		return c.convolutionData(o)
	case *device.ConvolutionWeights:
		return c.convolutionWeights(o)
	case *attention:
		return o.forward
	case *attentionBackward:
		return o.backward
	case *device.GroupNorm:
		return c.groupNorm(o)
	case *device.GroupNormBackward:
		return c.groupNormBackward(o)
	case *device.Embedding:
		return c.embedding(o)
	case *device.EmbeddingBackward:
		return c.embeddingBackward(o)
	case *device.SquaredError:
		return c.squaredError(o)
	case *device.SquaredErrorBackward:
		return c.squaredErrorBackward(o)
	case *device.CrossEntropy:
		return c.crossEntropy(o)
	case *device.CrossEntropyBackward:
		return c.crossEntropyBackward(o)
	}
	if device.ByExample(op) {
		return c.steering(op)
	}
	return c.elementwise(op)
}

// parameterGradient is where the kernels of one op leave a parameter's gradient: as
// parts, each of them of one lane or of several.
//
// In a list with a gradient for each example the parts are its lanes, and kernels
// add to them. In a summed list the parts lie in scratch, kernels set them, and
// finish adds them to the stream's gradient in their order, in the last pass.
type parameterGradient struct {
	offset, size int
	parts, lanes int // lanes of each part
	summed       bool
	scratch      int64
}

// gradient reserves room for a parameter's gradient in so many parts; after is the
// gradient of the same op that was reserved before, or nil.
func (c *compiler) gradient(p device.ParamID, parts int, after *parameterGradient) *parameterGradient {
	param := c.store.params[p]
	g := &parameterGradient{offset: param.Offset, size: param.Len(), parts: parts, lanes: c.batch / parts, summed: c.list.Mode == device.Summed}
	switch {
	case c.pass < c.batch: // the parts outlive their op, so no two ops share scratch
		g.scratch = c.scratch
		c.splitsSum = c.splitsSum || c.pass%g.lanes != 0
	case after != nil:
		g.scratch = after.end()
	}
	c.scratch = max(c.scratch, g.end())
	return g
}

// end is the first byte of scratch behind the gradient.
func (g *parameterGradient) end() int64 {
	if !g.summed {
		return g.scratch
	}
	return aligned(g.scratch + 4*int64(g.parts)*int64(g.size))
}

// parts is where kernels leave gradients: part i begins i·stride numbers after data.
type parts struct {
	data       driver.Address
	stride     int64
	accumulate int32
	_          int32
}

// of is the parts of the current pass.
func (g *parameterGradient) of(s *stream) parts {
	if g.summed {
		return parts{data: s.scratch + driver.Address(g.scratch+4*int64(s.first/g.lanes)*int64(g.size)), stride: int64(g.size)}
	}
	return parts{data: s.laneGradient(s.first) + driver.Address(4*g.offset), stride: int64(s.executable.list.Trainable()), accumulate: 1}
}

// finish is called after the kernels of the op.
func (g *parameterGradient) finish(s *stream) {
	if !g.summed || !s.lastPass() {
		return
	}
	launch(s, "sum_parts", blocks(g.size), 0, struct {
		sum, parts, order driver.Address
		offset            int32
		size, count       int32
		_                 int32
	}{s.gradient, s.scratch + driver.Address(g.scratch), s.executable.order, int32(g.offset), int32(g.size), int32(g.parts), 0})
}
