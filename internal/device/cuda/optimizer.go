package cuda

import (
	"errors"
	"runtime"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// optimizer changes the executable's weights in place, on its upload stream. Its memory is freed with theirs.
type optimizer struct {
	executable          *executable
	first, second, sums driver.Address
	size, parts         int
}

func (e *executable) NewOptimizer(parts int) (device.Optimizer, error) {
	if err := e.list.CheckMode(device.Summed, "NewOptimizer"); err != nil {
		return nil, err
	}
	if e.closed.Load() {
		return nil, errClosed
	}
	n := e.list.Trainable()
	at, err := e.held.allocate(4 * int64(n) * int64(2+parts))
	if err != nil {
		return nil, err
	}
	return &optimizer{e, at, at + driver.Address(4*n), at + driver.Address(8*n), n, parts}, nil
}

func (o *optimizer) Upload(state device.AdamState) error {
	e := o.executable
	if err := e.list.CheckState(state); err != nil {
		return err
	}
	clearSums := func(u *stream) { u.check(e.driver.Clear(u.cuda, o.sums, 4*int64(o.size)*int64(o.parts))) }
	return errors.Join(e.SetTrainable(state.Weights), e.send(o.first, asBytes(state.First), nil), e.send(o.second, asBytes(state.Second), clearSums))
}

func (o *optimizer) Download(state device.AdamState) error {
	e := o.executable
	if err := e.list.CheckState(state); err != nil {
		return err
	}
	return errors.Join(e.receive(state.Weights, e.weights), e.receive(state.First, o.first), e.receive(state.Second, o.second))
}

// receive is the reverse of send.
func (e *executable) receive(dst []float32, from driver.Address) error {
	defer runtime.KeepAlive(e)
	u := e.upload
	err := u.run(func() { u.check(e.driver.CopyOut(u.cuda, u.in.at, from, 4*int64(len(dst)))) })
	if err == nil {
		copy(asBytes(dst), u.in.host)
	}
	return err
}

func (s *stream) Reduce(to device.Optimizer, part int) error {
	o, ok := to.(*optimizer)
	if !ok || o.executable != s.executable || part < 0 || part >= o.parts {
		return device.ErrNoPartialSum
	}
	return s.run(func() { o.add(s, part) })
}

func (o *optimizer) Step(parts int, step device.AdamStep) error {
	if parts < 1 || parts > o.parts {
		return device.ErrNoPartialSum
	}
	return o.executable.upload.run(func() { o.update(o.executable.upload, parts, step) })
}

// Train implements [device.Trainer].
func (s *stream) Train(to device.Optimizer, step device.AdamStep) error {
	o, ok := to.(*optimizer)
	if !ok || o.executable != s.executable {
		return device.ErrNoPartialSum
	}
	if err := s.executable.checkParams(); err != nil {
		return err
	}
	s.newOutputs = true
	return s.run(func() {
		s.check(s.driver().Clear(s.cuda, s.gradient, 4*s.executable.gradientSize()))
		s.uploadInputs()
		s.check(s.driver().LaunchGraph(s.graph, s.cuda))
		o.add(s, 0)
		o.update(s, 1, step)
	})
}

// add puts the addition of a stream's gradient to a partial sum into that stream.
func (o *optimizer) add(s *stream, part int) {
	launch(s, "add_gradient", blocks(o.size), 0, struct {
		sum, gradient driver.Address
		size, _       int32
	}{o.sums + driver.Address(4*o.size*part), s.gradient, int32(o.size), 0})
}

// update puts a step into a stream.
func (o *optimizer) update(s *stream, parts int, step device.AdamStep) {
	launch(s, "adam", blocks(o.size), 0, struct {
		weights, first, second, sums driver.Address
		size, parts                  int32
		step                         device.AdamStep
	}{o.executable.weights, o.first, o.second, o.sums, int32(o.size), int32(parts), step})
	o.executable.packTrainable(s)
}
