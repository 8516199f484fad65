package cuda

import (
	"cmp"
	"fmt"
	"runtime"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// lanes is what a stream needs to give out gradients, clipped and summed or as they
// are.
type lanes struct {
	scales  transfer       // a float64 of each lane
	answers transfer       // each lane's squared norm, and then whether each counts
	partial driver.Address // kernels' Lanes.partial
	vector  transfer       // on the GPU the sum of the integers; on the host whatever is being fetched
	holds   bool           // Accumulate leaves the sum on the GPU
	added   bool           // since the sum was last taken or begun
}

// partSize is how many numbers of a gradient one block adds up: that of kernels/gradient.cuh.
const partSize = 1 << 14

func (e *executable) gradientParts() int { return (e.list.Trainable() + partSize - 1) / partSize }

func (s *stream) openLanes() (err error) {
	e := s.executable
	if s.lanes.scales, err = newTransfer(s, 8*e.Lanes()); err != nil {
		return err
	}
	if s.lanes.answers, err = newTransfer(s, 12*e.Lanes()); err != nil {
		return err
	}
	if s.lanes.partial, err = s.held.allocate(int64(8 * e.Lanes() * e.gradientParts())); err != nil {
		return err
	}
	if s.lanes.vector, err = newTransfer(s, 4*e.list.Trainable()); err != nil {
		return err
	}
	return s.clearSum()
}

func (s *stream) clearSum() error {
	s.lanes.added = false
	return s.run(func() { s.clear(s.lanes.vector.gpu, len(s.lanes.vector.host)) })
}

func (s *stream) clear(at driver.Address, bytes int) {
	s.check(s.driver().Clear(s.cuda, at, int64(bytes)))
}

// lanesArgs are kernels' Lanes.
type lanesArgs struct {
	gradient, norm, scale, keep, sum, order, partial driver.Address
	limit                                            uint64
	size, lanes, parts, _                            int32
}

func (s *stream) lanesArgs(n int, limit uint64) lanesArgs {
	e, l := s.executable, s.lanes
	return lanesArgs{
		gradient: s.gradient, norm: l.answers.gpu, scale: l.scales.gpu, keep: l.answers.gpu + driver.Address(8*e.Lanes()), sum: l.vector.gpu,
		order: e.order, partial: l.partial, limit: limit, size: int32(e.list.Trainable()), lanes: int32(n), parts: int32(e.gradientParts()),
	}
}

// overLanes reduces each lane's gradient by one kernel for its parts and one for their total, and downloads the answers.
func (s *stream) overLanes(parts, total string, args lanesArgs) {
	launch(s, parts, [3]int{int(args.parts), int(args.lanes), 1}, 256*8, args)
	launch(s, total, blocks(int(args.lanes)), 0, args)
	s.check(s.driver().CopyOut(s.cuda, s.lanes.answers.at, s.lanes.answers.gpu, int64(len(s.lanes.answers.host))))
}

// laneGradient is where an example's own gradient begins.
func (s *stream) laneGradient(lane int) driver.Address {
	return s.gradient + driver.Address(4*lane*s.executable.list.Trainable())
}

// ZeroGradient also forgets the gradients' norms.
func (s *stream) ZeroGradient() {
	e, l := s.executable, s.lanes
	if e.closed.Load() || e.list.Mode == device.NoGradient {
		return
	}
	defer runtime.KeepAlive(s)
	err := s.run(func() {
		s.clear(s.gradient, int(4*e.gradientSize()))
		s.clear(l.scales.gpu, len(l.scales.host))
		s.clear(l.answers.gpu, len(l.answers.host))
		s.clear(l.partial, 8*e.Lanes()*e.gradientParts())
	})
	clear(l.scales.host)
	clear(l.answers.host)
	s.check(err) // the next method that can return it does
}

// fetch brings numbers of the gradient to the host and gives them to use.
func (s *stream) fetch(from driver.Address, n int, use func([]float32)) error {
	defer runtime.KeepAlive(s)
	out := s.lanes.vector
	if err := s.run(func() { s.check(s.driver().CopyOut(s.cuda, out.at, from, 4*int64(n))) }); err != nil {
		return err
	}
	own := numbers[float32](out.host, n)
	use(own)
	clear(own)
	return nil
}

// AddGradient takes coordinates as they are: sum_parts put them into the flat order.
func (s *stream) AddGradient(dst []float32) error {
	if err := s.executable.list.CheckMode(device.Summed, "AddGradient"); err != nil {
		return err
	}
	if err := s.executable.list.CheckVector("gradient", len(dst)); err != nil {
		return err
	}
	return s.fetch(s.gradient, len(dst), func(own []float32) {
		for i, g := range own {
			dst[i] += g
		}
	})
}

func (s *stream) Gradient(lane int, dst []float32) error {
	if err := s.executable.list.CheckMode(device.PerExample, "Gradient"); err != nil {
		return err
	}
	if err := s.checkLane(lane); err != nil {
		return err
	}
	if err := s.executable.list.CheckVector("gradient", len(dst)); err != nil {
		return err
	}
	return s.fetch(s.laneGradient(lane), len(dst), func(own []float32) {
		for i, at := range s.executable.flatOrder {
			dst[at] = own[i]
		}
	})
}

func (s *stream) SquaredNorms(dst []float64) error {
	defer runtime.KeepAlive(s)
	if err := s.executable.list.CheckMode(device.PerExample, "SquaredNorms"); err != nil {
		return err
	}
	n := s.executable.Lanes()
	if len(dst) != n {
		return fmt.Errorf("cuda: %d norms for %d lanes", len(dst), n)
	}
	err := s.run(func() { s.overLanes("squared_norms", "total_norms", s.lanesArgs(n, 0)) })
	if err == nil {
		copy(dst, numbers[float64](s.lanes.answers.host, n))
	}
	return err
}

func (s *stream) Accumulate(n int, scale []float64, limitSq uint64, sum []int32, kept []bool) error {
	defer runtime.KeepAlive(s)
	if err := s.executable.list.CheckMode(device.PerExample, "Accumulate"); err != nil {
		return err
	}
	if n < 0 || n > s.executable.Lanes() || len(scale) < n || len(kept) < n {
		return fmt.Errorf("cuda: cannot accumulate %d lanes with %d factors and room for %d answers", n, len(scale), len(kept))
	}
	if err := s.executable.list.CheckVector("sum", len(sum)); err != nil {
		return err
	}
	if n == 0 {
		return nil
	}
	if !s.lanes.holds {
		if err := s.clearSum(); err != nil {
			return err
		}
	}
	s.lanes.added = true
	if err := s.run(func() {
		copy(numbers[float64](s.lanes.scales.host, n), scale)
		s.check(s.driver().CopyIn(s.cuda, s.lanes.scales.gpu, s.lanes.scales.at, int64(8*n)))
		s.overLanes("squared_integers", "decide", s.lanesArgs(n, limitSq))
		launch(s, "integers", blocks(len(sum)), 0, s.lanesArgs(n, limitSq))
	}); err != nil {
		return err
	}
	for lane, k := range numbers[int32](s.lanes.answers.host[8*s.executable.Lanes():], n) {
		kept[lane] = k != 0
	}
	if s.lanes.holds {
		return nil
	}
	return s.TakeSum(sum)
}

// HoldSum implements [device.Resident].
func (s *stream) HoldSum() error {
	s.lanes.holds = true
	return s.clearSum()
}

// AddRounded implements [device.Resident]. All streams add to the sum of the first that did, one at a time, so that
// a step downloads one sum.
func (s *stream) AddRounded(scale float64, limit int32) (finite bool, err error) {
	defer runtime.KeepAlive(s)
	e, failed := s.executable, s.lanes.answers
	if err := e.list.CheckMode(device.Summed, "AddRounded"); err != nil {
		return false, err
	}
	e.rounding.Lock()
	defer e.rounding.Unlock()
	e.rounded = cmp.Or(e.rounded, s)
	e.rounded.lanes.added = true
	err = s.run(func() {
		s.clear(failed.gpu, 4)
		launch(s, "add_rounded", blocks(e.list.Trainable()), 0, struct { // kernels' AddRounded
			sum, gradient, failed driver.Address
			scale                 float64
			size, limit           int32
		}{e.rounded.lanes.vector.gpu, s.gradient, failed.gpu, scale, int32(e.list.Trainable()), limit})
		s.check(s.driver().CopyOut(s.cuda, failed.at, failed.gpu, 4))
	})
	return err == nil && numbers[int32](failed.host, 1)[0] == 0, err
}

// TakeSum implements [device.Resident].
func (s *stream) TakeSum(sum []int32) error {
	defer runtime.KeepAlive(s)
	if err := s.executable.list.CheckVector("sum", len(sum)); err != nil || !s.lanes.added {
		return err
	}
	s.lanes.added = false
	v := s.lanes.vector
	if err := s.run(func() {
		s.check(s.driver().CopyOut(s.cuda, v.at, v.gpu, int64(len(v.host))))
		s.clear(v.gpu, len(v.host))
	}); err != nil {
		return err
	}
	for i, x := range numbers[int32](v.host, len(sum))[:len(sum)] {
		sum[i] += x
	}
	clear(v.host)
	return nil
}
