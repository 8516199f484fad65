package batch

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// ErrNotFinite says that a gradient held an infinity or no number.
var ErrNotFinite = errors.New("a gradient is not finite: the training diverged, or its weights are damaged")

// Groups is the number of groups of lanes that n examples make.
func (r *Runner) Groups(n int) int { return r.groups(n) }

// AccumulateIntegers runs some groups of a batch of n examples on a list in mode
// device.Summed and adds the gradient g of each group to sum as integers
//
//	RoundToEven(g_i/unit), within ±limit
//
// where unit is a power of two from 2⁻¹²⁶ to 1. Integer sums have no order: it does not
// matter which goroutine, runner or process takes which groups. limit times the number
// of groups of the whole batch must fit an int32. Nothing is added where an
// error is returned, unless a GPU fails while the sums are fetched.
func (r *Runner) AccumulateIntegers(ctx context.Context, sum []int32, groups []uint32, n int, unit float32, limit int32, load Load, idle Idle) error {
	for _, g := range groups {
		if int64(g) >= int64(r.groups(n)) {
			return fmt.Errorf("group %d of a batch of %d", g, r.groups(n))
		}
	}
	if _, ok := r.streams[0].(device.Resident); ok {
		return r.accumulateOnDevice(ctx, sum, groups, n, unit, limit, load, idle)
	}
	if r.sums == nil {
		r.sums = map[device.Stream]*integers{}
		for _, s := range r.streams {
			r.sums[s] = &integers{}
		}
	}
	for _, own := range r.sums {
		own.reset(len(sum))
	}
	err := r.each(ctx, len(groups), func(s device.Stream, item int) error {
		s.ZeroGradient()
		if err := r.accumulate(ctx, s, int(groups[item]), n, load, idle, nil); err != nil {
			return err
		}
		own := r.sums[s]
		gradient, err := own.gradientOf(s)
		if err != nil {
			return err
		}
		return own.add(gradient, unit, limit)
	})
	if err != nil {
		return err
	}
	for _, own := range r.sums {
		for i, v := range own.sum {
			sum[i] += v
		}
	}
	return nil
}

// accumulateOnDevice downloads a sum when all groups are done, and no group's gradient.
func (r *Runner) accumulateOnDevice(ctx context.Context, sum []int32, groups []uint32, n int, unit float32, limit int32, load Load, idle Idle) error {
	for _, s := range r.streams {
		if err := s.(device.Resident).HoldSum(); err != nil {
			return err
		}
	}
	err := r.each(ctx, len(groups), func(s device.Stream, item int) error {
		s.ZeroGradient()
		if err := r.accumulate(ctx, s, int(groups[item]), n, load, idle, nil); err != nil {
			return err
		}
		finite, err := s.(device.Resident).AddRounded(1/float64(unit), limit)
		if err == nil && !finite {
			return ErrNotFinite
		}
		return err
	})
	for _, s := range r.streams {
		if err == nil {
			err = s.(device.Resident).TakeSum(sum)
		}
	}
	return err
}

// integers are a stream's share of a sum.
type integers struct {
	gradient []float32 // a copy of its own
	sum      []int32
}

func (p *integers) reset(dim int) {
	if len(p.sum) != dim {
		p.sum = make([]int32, dim)
	}
	clear(p.sum)
}

// gradientOf is the stream's gradient, copied only if it lies elsewhere.
func (p *integers) gradientOf(s device.Stream) ([]float32, error) {
	if host, ok := s.(device.Host); ok && len(host.Summed()) == len(p.sum) {
		return host.Summed(), nil
	}
	p.gradient = append(p.gradient[:0], make([]float32, len(p.sum))...)
	return p.gradient, s.AddGradient(p.gradient)
}

func (p *integers) add(gradient []float32, unit float32, limit int32) error {
	// A float32 times a power of two is exact, unless it is too small or too large to matter here.
	scale, most := 1/float64(unit), float64(limit)
	bound := math.Nextafter32(float32(limit), 0)
	if kernel.AddRounded(p.sum, float32(scale), gradient, bound) {
		return nil
	}
	for i, g := range gradient {
		v := float64(float64(g) * scale)
		if v-v != 0 {
			return ErrNotFinite
		}
		if math.Abs(v) >= float64(bound) {
			p.sum[i] += int32(math.RoundToEven(min(max(v, -most), most)))
		}
	}
	return nil
}
