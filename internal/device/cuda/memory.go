package cuda

import (
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"sync"
	"weak"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// A holding is what an executable or a stream has of a GPU. It is given back when the executable is
// closed. Of an owner that was only dropped, it is given back before memory is found short, or else
// after a collection.
type holding struct {
	gpu     *gpu
	dropped func() bool // nobody can reach the owner
	mu      sync.Mutex
	frees   []func() error
}

// holdings records the memory that all devices hold, since the devices on one GPU share its memory.
var holdings = struct {
	sync.Mutex
	all map[*holding]bool
}{all: map[*holding]bool{}}

// hold begins an owner's holding, which must not refer to the owner.
func hold[T any](d *gpu, owner *T) *holding {
	pointer := weak.Make(owner)
	h := &holding{gpu: d, dropped: func() bool { return pointer.Value() == nil }}
	holdings.Lock()
	holdings.all[h] = true
	holdings.Unlock()
	runtime.AddCleanup(owner, (*holding).release, h)
	return h
}

// add takes what gives a thing back.
func (h *holding) add(free func() error) { h.frees = append(h.frees, free) }

// release returns when all is given back, by this call or another.
func (h *holding) release() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, free := range slices.Backward(h.frees) {
		_ = h.gpu.alone(free) // the process ends, or the GPU is lost: nobody needs to know
	}
	h.frees = nil
	holdings.Lock()
	delete(holdings.all, h)
	holdings.Unlock()
}

// reclaim gives back what dropped owners hold, however long that takes.
func reclaim() {
	runtime.GC()
	runtime.GC() // a sync.Pool lets go at the second
	holdings.Lock()
	all := slices.Collect(maps.Keys(holdings.all))
	holdings.Unlock()
	for _, h := range all {
		if h.dropped() {
			h.release()
		}
	}
}

// allocate fails only if what is in use leaves no room.
func (h *holding) allocate(bytes int64) (at driver.Address, err error) {
	d := h.gpu
	try := func() (err error) {
		at, err = d.driver.Allocate(max(bytes, 1))
		return err
	}
	if d.alone(try) != nil {
		reclaim()
		if err := d.alone(try); err != nil {
			if e, ok := errors.AsType[*driver.Error](err); ok && e.Code == driver.OutOfMemory {
				return 0, fmt.Errorf("%w on GPU %d: %w; end other programs on it, or lower the option batch of --device", device.ErrNoRoom, d.GPU, err)
			}
			return 0, fmt.Errorf("cuda: %w", err)
		}
	}
	h.add(func() error { return d.driver.Free(at) })
	return at, nil
}

var errClosed = errors.New("cuda: the op list was closed")

// Close implements [device.Closer].
func (e *executable) Close() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.closed.Store(true)
	for _, h := range e.ofStreams {
		h.release()
	}
	e.ofStreams = nil
	e.held.release()
}

// newStream begins one, which is closed with the executable.
func (e *executable) newStream(plan *compiler) *stream {
	s := &stream{executable: e, plan: plan}
	s.held = hold(e.gpu, s)
	e.mu.Lock()
	defer e.mu.Unlock()
	e.ofStreams = append(e.ofStreams, s.held)
	return s
}
