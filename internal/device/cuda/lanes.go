package cuda

import (
	"fmt"
	"runtime"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// lanes is what a stream needs to give out gradients, clipped and summed or as they
// are.
type lanes struct {
	in, out transfer
}

// In the memory of lanes: in has a scale of each lane; out its squared norm, whether
// it counts, and the sum of the integers.
func (s *stream) keepOffset() int { return 8 * s.executable.Lanes() }
func (s *stream) sumOffset() int  { return 12 * s.executable.Lanes() }

func (s *stream) openLanes() (err error) {
	if s.lanes.in, err = newTransfer(s, 8*s.executable.Lanes()); err != nil {
		return err
	}
	s.lanes.out, err = newTransfer(s, s.sumOffset()+4*s.executable.list.Trainable())
	return err
}

// lanesArgs are kernels' Lanes.
type lanesArgs struct {
	gradient, norm, scale, keep, sum, order driver.Address
	limit                                   uint64
	size, lanes                             int32
}

func (s *stream) lanesArgs(n int, limit uint64) lanesArgs {
	out := s.lanes.out.gpu
	return lanesArgs{
		gradient: s.gradient, norm: out, scale: s.lanes.in.gpu, keep: out + driver.Address(s.keepOffset()), sum: out + driver.Address(s.sumOffset()),
		order: s.executable.order, limit: limit, size: int32(s.executable.list.Trainable()), lanes: int32(n),
	}
}

// laneGradient is where an example's own gradient begins.
func (s *stream) laneGradient(lane int) driver.Address {
	return s.gradient + driver.Address(4*lane*s.executable.list.Trainable())
}

// ZeroGradient also forgets what was summed of it.
func (s *stream) ZeroGradient() {
	if s.executable.closed.Load() {
		return
	}
	defer runtime.KeepAlive(s)
	err := s.run(func() {
		s.check(s.driver().Clear(s.cuda, s.gradient, 4*s.executable.gradientSize()))
		if s.lanes.out.host != nil {
			s.check(s.driver().Clear(s.cuda, s.lanes.out.gpu, int64(len(s.lanes.out.host))))
		}
	})
	clear(s.lanes.in.host)
	clear(s.lanes.out.host)
	s.check(err) // the next method that can return it does
}

// fetch brings numbers of the gradient to the host and gives them to use.
func (s *stream) fetch(from driver.Address, n int, use func([]float32)) error {
	defer runtime.KeepAlive(s)
	out := s.lanes.out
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
	err := s.run(func() {
		launch(s, "squared_norms", [3]int{n, 1, 1}, 256*8, s.lanesArgs(n, 0))
		s.check(s.driver().CopyOut(s.cuda, s.lanes.out.at, s.lanes.out.gpu, int64(8*n)))
	})
	if err == nil {
		copy(dst, numbers[float64](s.lanes.out.host, n))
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
	out := s.lanes.out
	if err := s.run(func() {
		copy(numbers[float64](s.lanes.in.host, n), scale)
		s.check(s.driver().CopyIn(s.cuda, s.lanes.in.gpu, s.lanes.in.at, int64(8*n)))
		launch(s, "quantize", [3]int{n, 1, 1}, 256*8, s.lanesArgs(n, limitSq))
		launch(s, "integers", blocks(len(sum)), 0, s.lanesArgs(n, limitSq))
		s.check(s.driver().CopyOut(s.cuda, out.at, out.gpu, int64(len(out.host))))
	}); err != nil {
		return err
	}
	for lane, k := range numbers[int32](out.host[s.keepOffset():], n) {
		kept[lane] = k != 0
	}
	for i, v := range numbers[int32](out.host[s.sumOffset():], len(sum)) {
		sum[i] += v
	}
	return nil
}
