package cuda

import (
	"fmt"
	"runtime"
	"sync"
	"unsafe"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// stream is the memory of one micro-batch and its queue on the GPU.
type stream struct {
	executable  *executable
	plan        *compiler
	first       int // lane of the pass whose kernels are being launched
	cuda        driver.Stream
	in, out     transfer // what the host gives and takes
	stale       staleInputs
	newOutputs  bool       // the host does not have those of the last Run
	downloading sync.Mutex // goroutines may ask for outputs at once
	held        *holding
	arena       driver.Address
	gradient    driver.Address // [lanes][P] per example, [P] summed
	scratch     driver.Address
	graph       driver.Graph
	lanes       lanes
	denoising   *denoising
	profile     *profile // nil unless someone asked
	lookingUp   bool     // launches only look their kernels up
	err         error    // the first since the last method that returned one
}

// transfer is locked host memory and the GPU's copy of it.
type transfer struct {
	host []byte
	at   driver.Address // of host
	gpu  driver.Address
}

func (s *stream) driver() *driver.Table { return s.executable.driver }

// open makes the queue and the memory through which the host gives and takes.
func (s *stream) open(incoming, outgoing int) (err error) {
	d := s.executable.gpu
	if err := d.alone(func() (err error) {
		s.cuda, err = d.driver.NewStream()
		return err
	}); err != nil {
		return err
	}
	queue := s.cuda
	s.held.add(func() error { return d.driver.DestroyStream(queue) })
	if s.in, err = newTransfer(s, incoming); err != nil {
		return err
	}
	s.out, err = newTransfer(s, outgoing)
	return err
}

func newTransfer(s *stream, bytes int) (t transfer, err error) {
	d := s.executable.gpu
	if err := d.alone(func() (err error) {
		t.host, t.at, err = d.driver.AllocateHost(max(bytes, 1))
		return err
	}); err != nil {
		return t, err
	}
	clear(t.host)
	host := t.host
	s.held.add(func() error { return d.driver.FreeHost(host) })
	t.gpu, err = s.held.allocate(int64(bytes))
	return t, err
}

// check keeps the first error of calls that cannot return one.
func (s *stream) check(err error) {
	if s.err == nil {
		s.err = err
	}
}

// take returns what check kept.
func (s *stream) take() error {
	err := s.err
	s.err = nil
	return err
}

// run puts the work of f into the stream and waits for it.
func (s *stream) run(f func()) error {
	if s.executable.closed.Load() {
		return errClosed
	}
	s.executable.busy.add(1)
	defer s.executable.busy.add(-1)
	err := s.executable.do(func() error {
		f()
		s.check(s.driver().Synchronize(s.cuda))
		return s.take()
	})
	if err != nil {
		return fmt.Errorf("the GPU fails: %w", err)
	}
	return nil
}

// launch puts a kernel of 256 threads a block into the stream. args has the fields
// of the kernel's struct.
func launch[A any](s *stream, name string, grid [3]int, shared int, args A) {
	launchBlocks(s, name, grid, 256, shared, args)
}

func launchBlocks[A any](s *stream, name string, grid [3]int, threads, shared int, args A) {
	f, err := s.executable.function(name, shared)
	if err != nil {
		s.check(err)
		return
	}
	if s.lookingUp {
		return
	}
	b := unsafe.Slice((*byte)(unsafe.Pointer(&args)), unsafe.Sizeof(args))
	if err := s.driver().Launch(s.cuda, driver.Launch{Function: f, Grid: grid, Threads: threads, Shared: shared, Args: b}); err != nil {
		s.check(fmt.Errorf("cuda: kernel %s: %w", name, err))
	}
}

// blocks is a grid of 256 threads a block for kernels that go through n pieces of
// work with as many threads as there are.
func blocks(n int) [3]int { return [3]int{min((n+255)/256, 1<<14), 1, 1} }

// capture makes the graph of a run. It calls mark, unless that is nil, before the first
// op of every pass and after each, with the number of calls so far.
func (s *stream) capture(mark func(event int)) error {
	if mark == nil {
		mark = func(int) {}
	}
	// Kernels cannot be loaded during a capture.
	s.lookingUp = true
	s.launchAll(func(int) {})
	s.lookingUp = false
	if err := s.take(); err != nil {
		return err
	}
	return s.executable.alone(func() error {
		if err := s.driver().BeginCapture(s.cuda); err != nil {
			return err
		}
		s.launchAll(mark)
		graph, err := s.driver().EndCapture(s.cuda)
		s.check(err)
		if err := s.take(); err != nil {
			return err
		}
		s.graph = graph
		d := s.executable.gpu
		s.held.add(func() error { return d.driver.DestroyGraph(graph) })
		return nil
	})
}

// launchAll launches the kernels of a run.
func (s *stream) launchAll(mark func(event int)) {
	event := 0
	for s.first = 0; s.first < s.plan.batch; s.first += s.plan.pass {
		s.load()
		mark(event)
		for i, f := range s.plan.steps {
			f(s)
			mark(event + i + 1)
		}
		s.unload()
		s.keepChangedInputs()
		event += len(s.plan.steps) + 1
	}
}

// transferArgs are kernels' Transfer.
type transferArgs struct {
	value                   tensor
	flat, noise             driver.Address
	lanes, channels, pixels int32
	_                       int32
}

func (s *stream) transferArgs(v slot, flat driver.Address) ([3]int, transferArgs) {
	l, n := s.plan.layouts[v.value], s.plan.pass
	return blocks(n * l.rows * chunks(l.C)), transferArgs{l.of(s), flat + driver.Address(v.offset+4*s.first*v.size), 0, int32(n), int32(l.C), int32(l.H * l.W), 0}
}

func (s *stream) load() {
	for _, in := range s.executable.list.Inputs {
		grid, args := s.transferArgs(s.executable.inputs[in.Name], s.in.gpu)
		args.noise = s.in.gpu + driver.Address(s.executable.noises[in.Name].offset+4*s.first*noiseWords)
		launch(s, "load", grid, 0, args)
	}
}

func (s *stream) unload() {
	for _, out := range s.executable.list.Outputs {
		grid, args := s.transferArgs(s.executable.outputs[out.Name], s.out.gpu)
		launch(s, "unload", grid, 0, args)
	}
}

// index is where an index lies, from a lane on.
func (s *stream) index(i device.Index, lane int) driver.Address {
	return s.in.gpu + driver.Address(s.executable.indexes[s.executable.list.Indexes[i].Name].offset+4*lane)
}

// checkLane comes before the host's memory of a lane is touched.
func (s *stream) checkLane(lane int) error {
	if s.executable.closed.Load() {
		return errClosed
	}
	if n := s.executable.Lanes(); lane < 0 || lane >= n {
		return fmt.Errorf("cuda: lane %d is not in [0, %d)", lane, n)
	}
	return nil
}

// find returns a lane's part of a named input or output after checking the length of
// the caller's data.
func (s *stream) find(kind string, m map[string]slot, t transfer, name string, lane, n int) ([]float32, error) {
	v, ok := m[name]
	if !ok {
		return nil, fmt.Errorf("cuda: the op list has no %s %q", kind, name)
	}
	if n != v.size {
		return nil, fmt.Errorf("cuda: %s %q has %d values, not %d", kind, name, v.size, n)
	}
	if err := s.checkLane(lane); err != nil {
		return nil, err
	}
	return numbers[float32](t.host[v.offset+4*lane*n:], n), nil
}

// numbers reads memory that the GPU shares as n numbers. It is freed with its stream,
// which therefore must be kept alive until they are used.
func numbers[T any](b []byte, n int) []T {
	if n == 0 {
		return nil
	}
	return unsafe.Slice((*T)(unsafe.Pointer(&b[0])), n)
}

func (s *stream) SetInput(name string, lane int, data []float32) error {
	defer runtime.KeepAlive(s)
	dst, err := s.find("input", s.executable.inputs, s.in, name, lane, len(data))
	if err != nil {
		return err
	}
	copy(dst, data)
	s.stale[s.executable.inputs[name].index][lane] = true
	return nil
}

func (s *stream) SetIndex(name string, lane int, row int) error {
	defer runtime.KeepAlive(s)
	v, ok := s.executable.indexes[name]
	if !ok {
		return fmt.Errorf("cuda: the op list has no index %q", name)
	}
	if n := s.executable.list.Indexes[v.index-len(s.executable.inputs)].N; row < 0 || row >= n {
		return fmt.Errorf("cuda: index %q is not in [0, %d)", name, n)
	}
	if err := s.checkLane(lane); err != nil {
		return err
	}
	numbers[int32](s.in.host[v.offset:], lane+1)[lane] = int32(row)
	s.stale[v.index][lane] = true
	return nil
}

func (s *stream) Output(name string, lane int, dst []float32) error {
	defer runtime.KeepAlive(s)
	src, err := s.find("output", s.executable.outputs, s.out, name, lane, len(dst))
	if err == nil {
		err = s.downloadOutputs()
	}
	copy(dst, src)
	return err
}

func (s *stream) Run() error {
	if err := s.executable.checkParams(); err != nil {
		return err
	}
	lossOnly := s.executable.outgoing == 4*s.executable.Lanes() // copying a number of each lane takes less than another wait
	s.newOutputs = !lossOnly
	err := s.run(func() {
		s.uploadInputs()
		s.check(s.driver().LaunchGraph(s.graph, s.cuda))
		if lossOnly {
			s.copyOutputs()
		}
	})
	if err != nil || s.profile == nil {
		return err
	}
	return s.profile.add(s)
}
