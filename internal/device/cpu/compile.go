package cpu

import (
	"fmt"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// step executes one op on a stream.
type step func(*stream)

type steps []step

func (l steps) run(s *stream) {
	for _, f := range l {
		f(s)
	}
}

// compiler turns an op list into steps.
type compiler struct {
	arithmetic
	list      *rewriting
	layouts   []*layout // by value
	spans     []device.Span
	staged    map[string]stagedInput
	inputs    int // floats at the start of the arena that hold the inputs
	arena     int // floats
	scratch   int // floats that the neediest op works in
	store     weightStore
	byExample map[device.Value]kernel.Attention // see chooseAttentions
	steps     steps
}

// newCompiler lays out the values of r, which is a rewriting of l.
func newCompiler(l *device.OpList, r *rewriting, a arithmetic) (*compiler, error) {
	c := &compiler{arithmetic: a, list: r, spans: r.Spans()}
	c.store = weightStore{params: r.params, uses: make([][]packedUse, len(r.params)), borrowed: map[device.ParamID][]float32{}}
	halos := halos(&r.OpList)
	r.shareHalos(halos)
	for v, s := range r.Shapes {
		n := newLayout(s, halos[v])
		c.layouts = append(c.layouts, &n)
	}
	c.layOutByExample(l)
	c.chooseAttentions()
	if err := c.checkSizes(); err != nil {
		return nil, err
	}
	c.stageInputs()
	c.place()
	return c, nil
}

// checkSizes: the kernels' tables of offsets are of 32 bits.
func (c *compiler) checkSizes() error {
	for _, l := range c.layouts {
		if l.size > math.MaxInt32 {
			return fmt.Errorf("cpu: a value of %d channels of %dx%d is too large for one buffer; use smaller images or less attention", l.C, l.H, l.W)
		}
	}
	for _, p := range c.store.params {
		if p.Len() > math.MaxInt32/lanes {
			return fmt.Errorf("cpu: parameter %q of %d elements is too large", p.Name, p.Len())
		}
	}
	return nil
}

// halos returns the border that the convolutions of the list need around each
// value.
func halos(l *device.OpList) []halo {
	h := make([]halo, len(l.Shapes))
	for _, op := range l.Ops {
		switch o := op.(type) {
		case *device.Convolution:
			h[o.X] = h[o.X].union(convolutionHalo(l.Shapes[o.X], l.Shapes[o.Y], o.Kernel, o.Conv))
		case *tiledConvolution:
			for _, x := range o.inputs {
				h[x.value] = h[x.value].union(x.halo())
			}
		case *tiledGradient:
			h[o.X] = h[o.X].union(o.input().halo())
		case *device.ConvolutionWeights:
			h[o.X] = h[o.X].union(convolutionHalo(l.Shapes[o.X], l.Shapes[o.DY], o.Kernel, o.Conv))
		case *device.ConvolutionData:
			h[o.DY] = h[o.DY].union(backwardHalo(l.Shapes[o.DX], l.Shapes[o.DY], o.Kernel, o.Conv))
		case *device.MaxPoolWide:
			h[o.X] = h[o.X].union(widePoolHalo(l.Shapes[o.X], l.Shapes[o.Y]))
		case *device.MaxPoolWideBackward:
			h[o.DX] = h[o.DX].union(widePoolHalo(l.Shapes[o.DX], l.Shapes[o.DY]))
		case *device.Attention:
			h[o.P] = h[o.P].union(scoresHalo(l.Shapes[o.P]))
		case *device.AttentionBackward:
			h[o.P], h[o.DP] = h[o.P].union(scoresHalo(l.Shapes[o.P])), h[o.DP].union(scoresHalo(l.Shapes[o.DP]))
		}
	}
	return h
}

func widePoolHalo(x, y device.Shape) halo {
	return convolutionHalo(x, y, [2]int{3, 3}, device.Conv{Stride: 2, Top: 1, Left: 1})
}

// place lays out the arena: the inputs first, for they stay from run to run,
// then everything else by lifetime.
func (c *compiler) place() {
	spans := slices.Clone(c.spans)
	sizes := make([]int, len(spans))
	for _, in := range c.list.Inputs {
		l := c.layouts[in.Value]
		l.offset = c.inputs
		c.inputs += l.size
		spans[in.Value] = device.Span{First: 0, Last: -1} // placed
	}
	for v, l := range c.layouts {
		sizes[v] = l.size
	}
	c.list.shareSpans(spans)
	buffers, total := device.PlaceBuffers(spans, sizes)
	for v, b := range buffers {
		if spans[v].Last >= spans[v].First {
			c.layouts[v].offset = c.inputs + b.Offset
		}
	}
	for v, p := range c.list.parts {
		whole := c.layout(p.whole)
		c.layout(v).offset = whole.offset + p.first*whole.plane
	}
	c.arena = c.inputs + total
}

func (c *compiler) layout(v device.Value) *layout { return c.layouts[v] }

// compile appends the steps of op i.
func (c *compiler) compile(i int, op device.Op) error {
	s := c.step(op)
	if s == nil {
		return fmt.Errorf("cpu: no kernel for the op %T", op)
	}
	c.steps = append(c.steps, c.split(op, s))
	c.clearHalos(i)
	return nil
}

// clearHalos: a value born in op i lies on memory that held another. After the op, the
// lines of its border are in the caches.
func (c *compiler) clearHalos(i int) {
	for _, v := range c.list.Ops[i].Writes() {
		if v == device.NoValue || c.spans[v].First != i || c.list.parts[v].sliced {
			continue
		}
		if l := c.layout(v); l.halo != (halo{}) {
			c.steps = append(c.steps, l.clearHalo)
		}
	}
}

func (c *compiler) step(op device.Op) step {
	if s := c.tokenStep(op); s != nil {
		return s
	}
	if s := c.transformerStep(op); s != nil {
		return s
	}
	if device.ByExample(op) {
		return c.steering(op)
	}
	switch o := op.(type) {
	case *device.Convolution:
		return c.convolution(o)
	case *device.ConvolutionData:
		return c.convolutionData(o)
	case *device.ConvolutionWeights:
		return c.convolutionWeights(o)
	case *tiledConvolution:
		return c.tiledConvolution(o)
	case *tiledGradient:
		return c.tiledGradient(o)
	case *joinedBackward:
		return c.joinedBackward(o.joinedLayer)
	case *device.GroupNorm:
		return c.groupNorm(o)
	case *device.GroupNormBackward:
		return c.groupNormBackward(o)
	case *device.Attention:
		if a, ok := c.byExample[o.P]; ok {
			return c.exampleAttention(o, a)
		}
		return c.attention(o)
	case *device.AttentionBackward:
		if a, ok := c.byExample[o.P]; ok {
			return c.exampleAttentionBackward(o, a)
		}
		return c.attentionBackward(o)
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
	return c.elementwise(op)
}

// parameterGradient makes the step that adds coordinates [first, first+n) of
// a parameter's gradient. compute adds to the lane gradients dst[n][16] or,
// if fresh is set, sets them.
func (c *compiler) parameterGradient(p device.ParamID, first, n int, compute func(s *stream, dst []float32, fresh bool)) step {
	first += c.store.params[p].Offset
	if c.list.Mode == device.PerExample {
		return func(s *stream) { compute(s, s.gradient[first*lanes:(first+n)*lanes], false) }
	}
	c.scratch = max(c.scratch, n*lanes)
	return func(s *stream) {
		dst := s.scratch[:n*lanes]
		compute(s, dst, true)
		kernel.SumLanes(s.gradient[first:first+n], dst)
	}
}
