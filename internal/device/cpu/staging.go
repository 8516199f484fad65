package cpu

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// A stagedInput is set by example, and transposed into its lanes when a run starts. Setting
// one lane in place would touch all of its cache lines, and so fetch each of them 16 times.
type stagedInput struct{ examples, value *layout }

// stageInputs reserves staging memory for the images and long vectors among the inputs. Steering ops may change theirs in place.
func (c *compiler) stageInputs() {
	c.staged = map[string]stagedInput{}
	ops := users(c.list.Ops)
	for _, in := range c.list.Inputs {
		l := c.layout(in.Value)
		if l.W < lanes && !l.longVector() || l.example > 0 || slices.ContainsFunc(ops[in.Value], device.ByExample) {
			continue
		}
		stride := stagingStride(l.Len())
		c.staged[in.Name] = stagedInput{&layout{Shape: l.Shape, offset: c.inputs, size: stride * lanes, example: stride}, l}
		c.inputs += stride * lanes
	}
}

// longVector reports a value, such as a sequence of tokens, that lies as one row and does not fit the first cache.
func (l *layout) longVector() bool {
	const long = 1024
	return l.C >= long && l.size == l.C*lanes && l.H*l.W == 1 && l.example == 0
}

// stagedOutput transposes a long vector for all lanes at once, when it is first read after a run.
func (s *stream) stagedOutput(l *layout, lane int) []float32 {
	stride := stagingStride(l.C)
	if s.transposed != l {
		s.examples = slices.Grow(s.examples[:0], stride*lanes)[:stride*lanes]
		l.storeAll(s, s.examples, stride)
		s.transposed = l
	}
	return s.examples[lane*stride:][:l.C]
}

// stagingStride is an odd number of cache lines, so that examples do not evict each other.
func stagingStride(floats int) int { return ((floats+lanes-1)/lanes | 1) * lanes }

// loadAll sets all lanes from examples that lie a stride apart.
func (l *layout) loadAll(s *stream, examples []float32, stride int) {
	l.transpose(s, examples, stride, l.load, func(row, examples []float32, n int) { kernel.Interleave(row, examples, stride, n) })
}

// storeAll is the inverse of loadAll.
func (l *layout) storeAll(s *stream, examples []float32, stride int) {
	l.transpose(s, examples, stride, l.store, func(row, examples []float32, n int) { kernel.Deinterleave(examples, row, stride, n) })
}

// transpose visits the value's rows if they are long enough, and else its lanes.
func (l *layout) transpose(s *stream, examples []float32, stride int, byLane func(*stream, int, []float32), byRow func(row, examples []float32, n int)) {
	switch {
	case l.longVector():
		byRow(l.buffer(s), examples, l.C)
	case l.W < lanes || l.example > 0:
		for lane := range lanes {
			byLane(s, lane, examples[lane*stride:][:l.Len()])
		}
	default:
		for i := range l.C * l.H {
			byRow(l.buffer(s)[i/l.H*l.plane+l.pixel(i%l.H, 0):], examples[i*l.W:], l.W)
		}
	}
}
