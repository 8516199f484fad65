package cpu

import (
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// A team is the goroutines that help one Run of a stream. Between ops they spin, as OpenMP's threads
// do: on a small network, waking threads for each op costs all that they gain.
type team struct {
	current atomic.Pointer[splitOp] // nil tells the helpers to end
	size    atomic.Int32
	helpers sync.WaitGroup
}

// inShares runs n shares of a step, with n-1 helpers. A panic becomes the caller's, which may contain it.
func (s *stream) inShares(n int, f step) {
	op := &splitOp{stream: *s, step: f, shares: n, done: make(chan struct{})}
	t := s.team
	t.current.Store(op)
	for range n - 1 - int(t.size.Load()) {
		t.size.Add(1)
		t.helpers.Go(func() {
			defer t.size.Add(-1)
			scratch := s.executable.spare.take(len(s.scratch))
			defer s.executable.spare.put(scratch)
			t.help(scratch)
		})
	}
	op.work(s.scratch)
	if !spinUntil(func() bool { return int(op.finished.Load()) == n }) {
		<-op.done
	}
	if p := op.panicked.Load(); p != nil {
		panic(*p)
	}
}

// help works on op after op, until the team stops or the next op is late.
func (t *team) help(scratch []float32) {
	for op := t.current.Load(); op != nil; op = t.current.Load() {
		op.work(scratch)
		if !spinUntil(func() bool { return t.current.Load() != op }) {
			return
		}
	}
}

// stop ends the helpers and waits for them.
func (t *team) stop() {
	t.current.Store(nil)
	t.helpers.Wait()
}

// spinUntil polls a bounded number of times, and yields to other goroutines meanwhile.
func spinUntil(ready func() bool) bool {
	const yields, polls = 256, 4096
	for range yields {
		for range polls {
			if ready() {
				return true
			}
		}
		runtime.Gosched()
	}
	return false
}

// splitOp is one run of a step in shares.
type splitOp struct {
	stream          stream
	step            step
	shares          int
	taken, finished atomic.Int32
	done            chan struct{}
	panicked        atomic.Pointer[any]
}

// work takes shares while any is left, so that none waits for a helper that gets no processor.
func (op *splitOp) work(scratch []float32) {
	part := op.stream
	part.scratch = scratch
	for i := int(op.taken.Add(1)) - 1; i < op.shares; i = int(op.taken.Add(1)) - 1 {
		part.share = kernel.Share{Index: i, Of: op.shares}
		op.run(&part)
	}
}

func (op *splitOp) run(part *stream) {
	defer func() {
		if p := recover(); p != nil {
			op.panicked.Store(&p)
		}
		if int(op.finished.Add(1)) == op.shares {
			close(op.done)
		}
	}()
	op.step(part)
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
