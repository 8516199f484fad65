package cpu

import (
	"sync"
	"sync/atomic"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// Split implements [device.Splitter].
func (s *stream) Split(threads func() int) { s.threads = threads }

// leastShare is the pixels, of all channels that an op reads and writes, that are worth waking a thread.
const leastShare = 4096

// splittable reports whether the step of an op computes no more than its stream's share. Shares
// write different results, each by the operations of the whole op.
func (c *compiler) splittable(op device.Op) bool {
	direct := c.rewrites && c.bf16 == nil
	switch o := op.(type) {
	case *tiledConvolution, *device.GroupNorm:
		return true
	case *device.GroupNormBackward:
		return c.list.Mode != device.Summed
	case *device.Convolution:
		return direct
	case *device.ConvolutionData:
		return direct && o.Conv.Stride <= min(o.Kernel[0], o.Kernel[1]) // or DX is cleared first
	case *device.ConvolutionWeights:
		return direct && c.list.Mode == device.PerExample && o.Bias == device.NoParam
	}
	return false
}

// split lets the step of an op run on the threads that its stream may use.
func (c *compiler) split(op device.Op, f step) step {
	pixels := 0
	for _, v := range append(op.Reads(), op.Writes()...) {
		if v != device.NoValue {
			pixels += c.layout(v).Len()
		}
	}
	most := pixels / leastShare
	if most < 2 || !c.splittable(op) {
		return f
	}
	return func(s *stream) {
		if n := min(most, s.threads()); n > 1 {
			s.inShares(n, f)
			return
		}
		f(s)
	}
}

// inShares runs n shares of a step on as many goroutines. Each takes the next one that is left, so
// none waits for a goroutine that gets no processor. A panic becomes the caller's, which may contain it.
func (s *stream) inShares(n int, f step) {
	var next atomic.Int32
	var panicked atomic.Pointer[any]
	work := func(scratch []float32) {
		defer func() {
			if p := recover(); p != nil {
				panicked.Store(&p)
			}
		}()
		part := *s
		part.scratch = scratch
		for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
			part.share = kernel.Share{Index: i, Of: n}
			f(&part)
		}
	}
	var helpers sync.WaitGroup
	for range n - 1 {
		helpers.Go(func() {
			scratch := s.executable.spare.take(len(s.scratch))
			defer s.executable.spare.put(scratch)
			work(scratch)
		})
	}
	work(s.scratch)
	helpers.Wait()
	if p := panicked.Load(); p != nil {
		panic(*p)
	}
}

// scratchPool holds the scratch of the threads that help an executable's streams.
type scratchPool struct {
	mu   sync.Mutex
	free [][]float32
}

func (p *scratchPool) take(floats int) []float32 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.free) == 0 {
		return alignedFloats(floats)
	}
	scratch := p.free[len(p.free)-1]
	p.free = p.free[:len(p.free)-1]
	return scratch
}

func (p *scratchPool) put(scratch []float32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free = append(p.free, scratch)
}
