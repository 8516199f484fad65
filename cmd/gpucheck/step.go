package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/conformance"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/cuda"
	"github.com/dploda/dploda/internal/phase/task"
)

// agreement is how near the sum of a step's clipped gradients is to the processor's.
type agreement struct {
	Equal  float64 `json:"equal"`  // share of its integers
	Error  float64 `json:"error"`  // norm of the difference, over the sum's
	Cosine float64 `json:"cosine"` // of the angle between them
	Norm   float64 `json:"norm"`   // over the processor's
}

func (a agreement) String() string {
	return fmt.Sprintf("%.1f%% of the integers equal, relative error %.1e, cosine %.6f, norm x%.4f", 100*a.Equal, a.Error, a.Cosine, a.Norm)
}

// mostError is what rounding can do in each precision. The integers are finer than
// float32, so that few of them need be equal. In bfloat16 it leaves a cosine of at
// least 0.998 and a norm within 5 %.
var mostError = map[cuda.Precision]float64{cuda.Float32: 1e-4, cuda.SIMT: 1e-4, cuda.BFloat16: 0.05}

func stepChecks(o *options) []check {
	n, lanes, examples := mnist(), 32, 80
	if o.small {
		n, lanes, examples = tiny(), 2, 3
	}
	var checks []check
	for _, p := range precisions {
		checks = append(checks, againstTheProcessor(n, p, lanes, examples), againstTheProcessor(tinyStableDiffusion(), p, 2, 2), inPrecision(p, "the same bits", func(s *testbed) (any, string, error) {
			all := ids(examples)
			want, err := s.sumOnGPU(n, p, lanes, 1, all)
			if err != nil {
				return nil, "", err
			}
			other := slices.Clone(all)
			slices.Reverse(other)
			for _, again := range []struct {
				what    string
				streams int
				ids     []uint32
			}{{"in a second run", 1, all}, {"in other lanes", 1, other}, {"on two streams", 2, slices.Concat(all[examples/3:], all[:examples/3])}} {
				got, err := s.sumOnGPU(n, p, lanes, again.streams, again.ids)
				if err != nil {
					return nil, "", err
				}
				if !slices.Equal(got, want) {
					return compare(got, want), "", errors.New("a step has other bits " + again.what)
				}
			}
			return nil, fmt.Sprintf("%s: the same bits again, in other lanes and on two streams", p), nil
		}))
	}
	if o.small {
		return append(checks, onTwoBlocks(n, examples))
	}
	return append(checks, onTwoBlocks(n, examples), onTwoBlocks(general(), 16), onTwoBlocks(cifar(), 8), againstTheProcessor(cifar(), cuda.BFloat16, 8, 2))
}

// onTwoBlocks compares a step in which each block of a convolution has one tile with one in which it has many, as in a real run.
func onTwoBlocks(n net, examples int) check {
	return inPrecision(cuda.BFloat16, n.name+" on two blocks", func(s *testbed) (any, string, error) {
		dev, err := s.device(cuda.BFloat16, 16)
		if err != nil {
			return nil, "", err
		}
		want, err := s.sum(n, dev, 1, ids(examples))
		if err != nil {
			return nil, "", err
		}
		got, err := s.sum(n, cuda.OnTwoBlocks(dev), 1, ids(examples))
		if err != nil {
			return nil, "", err
		}
		if !slices.Equal(got, want) {
			return compare(got, want), "", errors.New("a step has other bits where a block computes several tiles")
		}
		return nil, fmt.Sprintf("%s: the same bits where a block computes several tiles", n.name), nil
	})
}

func againstTheProcessor(n net, p cuda.Precision, lanes, examples int) check {
	return inPrecision(p, n.name+" against the processor", func(s *testbed) (any, string, error) {
		want, err := s.sum(n, conformance.AsResident(cpu.New()), 1, ids(examples))
		if err != nil {
			return nil, "", err
		}
		got, err := s.sumOnGPU(n, p, lanes, 1, ids(examples))
		if err != nil {
			return nil, "", err
		}
		a := compare(got, want)
		if !(a.Error <= mostError[p]) {
			err = fmt.Errorf("the sum is not the processor's: the relative error may be %g", mostError[p])
		}
		return a, fmt.Sprintf("%s, %s: %v", p, n.name, a), err
	})
}

func ids(n int) []uint32 {
	v := make([]uint32, n)
	for i := range v {
		v[i] = uint32(i)
	}
	return v
}

func (s *testbed) sumOnGPU(n net, p cuda.Precision, lanes, streams int, ids []uint32) ([]int32, error) {
	dev, err := s.device(p, lanes)
	if err != nil {
		return nil, err
	}
	return s.sum(n, dev, streams, ids)
}

// sum is what a worker sends: the sum of the examples' clipped gradients, as integers.
func (s *testbed) sum(n net, dev device.Device, streams int, ids []uint32) ([]int32, error) {
	t, err := s.trained(n)
	if err != nil {
		return nil, err
	}
	list, err := task.TrainList(t.network(), t.spec, device.PerExample)
	if err != nil {
		return nil, err
	}
	exe, err := dev.Compile(list)
	if err != nil {
		return nil, err
	}
	g, _, err := t.gradient(exe, list, dev.Lanes(), streams)
	if err != nil {
		return nil, err
	}
	sum := make([]int32, g.Mechanism.Dim+1)
	return sum, g.Accumulate(context.Background(), 0, [32]byte{1}, ids, sum)
}

func compare(got, want []int32) agreement {
	const side = 3 // loss, clipped examples and all examples follow the gradient
	got, want = got[:len(got)-side], want[:len(want)-side]
	var equal, difference, product, gg, ww float64
	for i, w := range want {
		g, w := float64(got[i]), float64(w)
		if g == w {
			equal++
		}
		difference += (g - w) * (g - w)
		product += g * w
		gg += g * g
		ww += w * w
	}
	return agreement{Equal: equal / float64(len(want)), Error: math.Sqrt(difference / ww), Cosine: product / math.Sqrt(gg*ww), Norm: math.Sqrt(gg / ww)}
}
