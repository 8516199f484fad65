package cpu

import (
	"fmt"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/dploda/dploda/internal/device"
)

// executable is a compiled list. Only the parameters change after Compile.
type executable struct {
	list     *device.OpList
	steps    []step
	joined   []joinedWeights
	layouts  []*layout
	inputs   map[string]*layout
	staged   []stagedInput
	outputs  map[string]*layout
	params   map[string]device.ParamID
	set      []bool // by parameter
	indexes  map[string]int
	store    weightStore
	arena    int // floats, of which the first are inputs
	persist  int
	scratch  int
	gradient int
	spare    scratchPool
	streams  atomic.Int32 // that were made
}

// executable runs the list l, of which c has compiled a rewriting.
func (c *compiler) executable(l *device.OpList) *executable {
	joined := c.joinedWeights() // which take room in the store
	e := &executable{
		list: l, steps: c.steps, joined: joined, layouts: c.layouts, store: c.store,
		inputs: map[string]*layout{}, outputs: map[string]*layout{},
		params: map[string]device.ParamID{}, indexes: map[string]int{},
		arena: c.arena, persist: c.inputs, scratch: c.scratch,
	}
	for _, in := range c.list.Inputs {
		e.inputs[in.Name] = c.layout(in.Value)
	}
	for name, in := range c.staged {
		e.inputs[name], e.staged = in.examples, append(e.staged, in)
	}
	for _, out := range c.list.Outputs {
		e.outputs[out.Name] = c.layout(out.Value)
	}
	for i, p := range l.Params() {
		e.params[p.Name] = device.ParamID(i)
	}
	for i, n := range c.list.Indexes {
		e.indexes[n.Name] = i
	}
	switch c.list.Mode {
	case device.PerExample:
		e.gradient = c.list.Trainable() * lanes
	case device.Summed:
		e.gradient = c.list.gradients
	}
	e.set = make([]bool, len(l.Params()))
	e.store.data = alignedFloats(e.store.size)
	return e
}

// alignedFloats returns n zeros that start on a cache line, so that no load of
// 16 lanes crosses one.
func alignedFloats(n int) []float32 {
	if n == 0 {
		return nil
	}
	s := make([]float32, n+lanes)
	adviseHugePages(s)
	skip := 0
	for uintptr(unsafe.Pointer(&s[skip]))%64 != 0 {
		skip++
	}
	return s[skip : skip+n : skip+n]
}

func (e *executable) SetParam(name string, values []float32) error {
	p, ok := e.params[name]
	if !ok {
		return fmt.Errorf("cpu: the op list has no parameter %q", name)
	}
	if want := e.store.params[p].Len(); len(values) != want {
		return fmt.Errorf("cpu: parameter %q has %d values, not %d", name, want, len(values))
	}
	e.store.pack(p, values)
	e.set[p] = true
	e.join(func(of device.ParamID) bool { return of == p })
	return nil
}

// packedAlone is how many weights are worth a goroutine.
const packedAlone = 1 << 15

func (e *executable) SetTrainable(flat []float32) error {
	if len(flat) != e.list.Trainable() {
		return fmt.Errorf("cpu: %d trainable values given, the op list has %d", len(flat), e.list.Trainable())
	}
	// The threads of the streams are idle between runs.
	params := e.list.Params()
	var next atomic.Int64
	pack := func() {
		for i := int(next.Add(1)) - 1; i < len(params); i = int(next.Add(1)) - 1 {
			if p := params[i]; p.Trainable {
				e.store.pack(device.ParamID(i), flat[p.Offset:][:p.Len()])
				e.set[i] = true
			}
		}
	}
	var helpers sync.WaitGroup
	for range min(int(e.streams.Load()), len(flat)/packedAlone) - 1 {
		helpers.Go(pack)
	}
	pack()
	helpers.Wait()
	e.join(func(of device.ParamID) bool { return e.store.params[of].Trainable })
	return nil
}

// checkParams refuses to run with parameters that were never set.
func (e *executable) checkParams() error {
	for i, ok := range e.set {
		if !ok {
			return fmt.Errorf("cpu: parameter %q was never set", e.store.params[i].Name)
		}
	}
	return nil
}

func (e *executable) NewStream() (device.Stream, error) {
	e.streams.Add(1)
	return &stream{
		executable: e,
		team:       new(team),
		threads:    func() int { return 1 },
		weights:    e.store.data,
		arena:      alignedFloats(e.arena),
		gradient:   alignedFloats(e.gradient),
		scratch:    alignedFloats(e.scratch),
		indexes:    make([][lanes]int, len(e.indexes)),
	}, nil
}

// largeArena, in bytes, goes with ops that are large enough for all threads. Stable Diffusion's has 6 GB at 256 pixels.
const largeArena = 256 << 20

func (e *executable) Memory() device.Memory {
	const float = 4
	m := device.Memory{
		Weights:           float * int64(len(e.store.data)),
		ArenaPerStream:    float * int64(e.arena+e.scratch),
		GradientPerStream: float * int64(e.gradient),
	}
	if e.list.Borrows && float*int64(e.arena) > largeArena {
		m.MostStreams = 1
	}
	return m
}
