package cuda

import (
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// executable is a compiled list. Only the parameters change after Compile.
type executable struct {
	*gpu
	list    *device.OpList
	plans   []*compiler // the fewest passes first
	planned int64       // bytes of the plan that had room when the list was compiled
	// mostStreams had room then.
	mostStreams int
	store       weightStore
	inputs      map[string]slot
	indexes     map[string]slot
	noises      map[string]slot // by input
	outputs     map[string]slot
	incoming    int // bytes of all inputs, indexes and noises of all lanes
	outgoing    int // bytes of all outputs of all lanes

	weights   driver.Address
	order     driver.Address // the flat coordinate of each number of a stream's gradient
	flatOrder []int32
	set       []bool // by parameter
	names     map[string]device.ParamID
	upload    *stream // has no arena: it brings parameters to the GPU

	rounding sync.Mutex
	rounded  *stream // whose sum AddRounded adds to

	held      *holding
	mu        sync.Mutex // of ofStreams
	ofStreams []*holding
	closed    atomic.Bool
}

// slot is a value's place in the memory through which the host gives and takes:
// [lane][channel][pixel] in float32, or an int32 of each lane.
type slot struct {
	value  device.Value
	index  int // its position among the list's inputs, then indexes, then noises
	offset int // bytes
	size   int // numbers of a lane
}

func newExecutable(l *device.OpList, plans []*compiler) (*executable, error) {
	c := plans[0] // weights and gradients lie alike in all
	streams, err := c.gpu.streamsWithRoom(l, plans)
	if err != nil {
		return nil, err
	}
	order := make([]int32, c.list.Trainable())
	for i := range order {
		order[i] = int32(i)
	}
	for _, reorder := range c.reorders {
		reorder(order)
	}
	e := &executable{
		gpu: c.gpu, list: l, plans: plans, mostStreams: streams, store: c.store,
		inputs: map[string]slot{}, indexes: map[string]slot{}, noises: map[string]slot{}, outputs: map[string]slot{},
		flatOrder: order, set: make([]bool, len(c.store.params)), names: map[string]device.ParamID{},
	}
	for i, in := range c.list.Inputs {
		e.inputs[in.Name] = slot{value: in.Value, index: i, offset: e.incoming, size: c.list.Shapes[in.Value].Len()}
		e.incoming += 4 * c.batch * c.list.Shapes[in.Value].Len()
	}
	for i, in := range c.list.Indexes {
		e.indexes[in.Name] = slot{index: len(e.inputs) + i, offset: e.incoming, size: 1}
		e.incoming += 4 * c.batch
	}
	for _, in := range c.list.Inputs {
		e.noises[in.Name] = slot{index: len(e.inputs) + len(e.indexes) + len(e.noises), offset: e.incoming, size: noiseWords}
		e.incoming += 4 * c.batch * noiseWords
	}
	for _, out := range c.list.Outputs {
		e.outputs[out.Name] = slot{value: out.Value, offset: e.outgoing, size: c.list.Shapes[out.Value].Len()}
		e.outgoing += 4 * c.batch * c.list.Shapes[out.Value].Len()
	}
	for i, p := range c.store.params {
		e.names[p.Name] = device.ParamID(i)
	}
	e.held = hold(c.gpu, e)
	if e.weights, err = e.held.allocate(c.store.size); err != nil {
		return nil, err
	}
	if e.order, err = e.held.allocate(4 * int64(len(order))); err != nil {
		return nil, err
	}
	e.upload = e.newStream(nil)
	if err := e.upload.open(4*c.store.largestUpload(), 0); err != nil {
		return nil, err
	}
	for table, offset := range c.store.tables {
		if err := e.send(e.weights+driver.Address(offset), []byte(table), nil); err != nil {
			return nil, err
		}
	}
	e.planned = e.choosePlan().bytes()
	return e, e.send(e.order, asBytes(order), nil)
}

// send copies data to the GPU and runs what then puts into the stream.
func (e *executable) send(to driver.Address, data []byte, then func(*stream)) error {
	if e.closed.Load() {
		return errClosed
	}
	u := e.upload
	copy(u.in.host, data)
	return u.run(func() {
		u.check(e.driver.CopyIn(u.cuda, to, u.in.at, int64(len(data))))
		if then != nil {
			then(u)
		}
	})
}

// asBytes is the memory of v.
func asBytes[T any](v []T) []byte {
	if len(v) == 0 {
		return nil
	}
	return unsafe.Slice((*byte)(unsafe.Pointer(&v[0])), len(v)*int(unsafe.Sizeof(v[0])))
}

func (e *executable) SetParam(name string, values []float32) error {
	p, ok := e.names[name]
	if !ok {
		return fmt.Errorf("cuda: the op list has no parameter %q", name)
	}
	if want := e.store.params[p].Len(); len(values) != want {
		return fmt.Errorf("cuda: parameter %q has %d values, not %d", name, want, len(values))
	}
	e.set[p] = true
	return e.send(e.upload.raw(p), asBytes(values), func(u *stream) { e.packAll(u, p) })
}

func (e *executable) SetTrainable(flat []float32) error {
	if len(flat) != e.list.Trainable() {
		return fmt.Errorf("cuda: %d trainable values given, the op list has %d", len(flat), e.list.Trainable())
	}
	return e.send(e.weights, asBytes(flat), e.packTrainable)
}

func (e *executable) packTrainable(u *stream) {
	for i, p := range e.store.params {
		if p.Trainable {
			e.set[i] = true
			e.packAll(u, device.ParamID(i))
		}
	}
}

// checkParams refuses to run with parameters that were never set.
func (e *executable) checkParams() error {
	for i, ok := range e.set {
		if !ok {
			return fmt.Errorf("cuda: parameter %q was never set", e.store.params[i].Name)
		}
	}
	return nil
}

// gradientSize is the numbers of a stream's gradient.
func (e *executable) gradientSize() int64 {
	switch e.list.Mode {
	case device.PerExample:
		return int64(e.list.Trainable()) * int64(e.Lanes())
	case device.Summed:
		return int64(e.list.Trainable())
	}
	return 0
}

func (e *executable) Memory() device.Memory {
	return device.Memory{
		Weights:           e.store.size,
		ArenaPerStream:    e.planned + int64(e.incoming+e.outgoing),
		GradientPerStream: 4 * e.gradientSize(),
		MostStreams:       e.mostStreams,
	}
}

func (e *executable) NewStream() (_ device.Stream, err error) {
	if e.closed.Load() {
		return nil, errClosed
	}
	plan := e.choosePlan()
	s := e.newStream(plan)
	defer func() {
		if err != nil {
			s.held.release()
		}
	}()
	s.stale = newStaleInputs(e)
	for _, m := range []struct {
		at    *driver.Address
		bytes int64
	}{{&s.arena, plan.arena}, {&s.scratch, plan.scratch}, {&s.gradient, 4 * e.gradientSize()}} {
		if *m.at, err = s.held.allocate(m.bytes); err != nil {
			return nil, err
		}
	}
	if err := s.open(e.incoming, e.outgoing); err != nil {
		return nil, err
	}
	if e.list.Mode != device.NoGradient {
		if err := s.openLanes(); err != nil {
			return nil, err
		}
	}
	s.ZeroGradient()
	if err := s.capture(nil); err != nil {
		return nil, err
	}
	runtime.KeepAlive(e)
	return s, nil
}
