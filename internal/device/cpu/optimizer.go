package cpu

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

type optimizer struct {
	executable *executable
	state      device.AdamState
	sums       [][]float32 // allocated when first used
}

func (e *executable) NewOptimizer(parts int) (device.Optimizer, error) {
	if err := e.list.CheckMode(device.Summed, "NewOptimizer"); err != nil {
		return nil, err
	}
	n := e.list.Trainable()
	return &optimizer{e, device.AdamState{Weights: alignedFloats(n), First: alignedFloats(n), Second: alignedFloats(n)}, make([][]float32, parts)}, nil
}

func (o *optimizer) sum(part int) []float32 {
	if o.sums[part] == nil {
		o.sums[part] = alignedFloats(len(o.state.Weights))
	}
	return o.sums[part]
}

func (o *optimizer) Upload(state device.AdamState) error {
	if err := o.executable.list.CheckState(state); err != nil {
		return err
	}
	copyState(o.state, state)
	for _, sum := range o.sums {
		clear(sum)
	}
	return o.executable.SetTrainable(o.state.Weights)
}

func (o *optimizer) Download(state device.AdamState) error {
	if err := o.executable.list.CheckState(state); err != nil {
		return err
	}
	copyState(state, o.state)
	return nil
}

func copyState(dst, src device.AdamState) {
	copy(dst.Weights, src.Weights)
	copy(dst.First, src.First)
	copy(dst.Second, src.Second)
}

func (s *stream) Reduce(to device.Optimizer, part int) error {
	o, ok := to.(*optimizer)
	if !ok || o.executable != s.executable || part < 0 || part >= len(o.sums) {
		return device.ErrNoPartialSum
	}
	return s.AddGradient(o.sum(part))
}

func (o *optimizer) Step(parts int, step device.AdamStep) error {
	if parts < 1 || parts > len(o.sums) {
		return device.ErrNoPartialSum
	}
	gradient := o.sum(0)
	for part := 1; part < parts; part++ {
		kernel.AddScaled(gradient, 1, o.sum(part))
		clear(o.sum(part))
	}
	kernel.Adam(o.state.Weights, o.state.First, o.state.Second, gradient, step)
	clear(gradient)
	return o.executable.SetTrainable(o.state.Weights)
}
