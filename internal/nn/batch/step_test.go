package batch

import (
	"errors"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
)

// toyOptimizer keeps the gradient of its last step.
type toyOptimizer struct {
	device.Optimizer
	sums     [][toyDim]float32
	gradient [toyDim]float32
}

func (s *toyStream) Reduce(to device.Optimizer, part int) error {
	return s.AddGradient(to.(*toyOptimizer).sums[part][:])
}

func (o *toyOptimizer) Step(parts int, _ device.AdamStep) error {
	clear(o.gradient[:])
	for _, sum := range o.sums[:parts] {
		for i, v := range sum {
			o.gradient[i] += v
		}
	}
	clear(o.sums[:parts])
	return nil
}

func TestStepSumsAsGradientDoes(t *testing.T) {
	for _, threads := range []int{1, 2, 16} {
		r, want := newRunner(t, threads, nil), make([]float32, toyDim)
		o := &toyOptimizer{sums: make([][toyDim]float32, r.Parts())}
		for _, n := range []int{100, 1, 33, 5} {
			err := errors.Join(r.Gradient(t.Context(), want, n, load, idle, nil), r.Step(t.Context(), o, device.AdamStep{}, n, load, idle))
			if err != nil || !slices.Equal(o.gradient[:], want) {
				t.Errorf("%d examples on %d threads: %v, want %v (%v)", n, threads, o.gradient, want, err)
			}
		}
	}
}
