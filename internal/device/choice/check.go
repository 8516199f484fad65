package choice

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
)

// checkTolerance is far above what 16 bits round away in a network of five layers, and
// far below what a kernel does that does not fit the GPU.
const checkTolerance = 0.05

// checkExamples are those of the self-check, in the first lanes, if there are as many.
const checkExamples = 4

// Check takes one step of a small network on a GPU, twice, and compares it with the
// processor's. It then checks the kernels that clip, exactly. A GPU that was lost since it was opened fails it. There is nothing to
// check about the processor.
func (d *Device) Check() error {
	if !d.Beside() {
		return nil
	}
	if err := check(d.Device); err != nil {
		return fmt.Errorf("%s fails its self-check: %w", d.name, err)
	}
	return nil
}

func check(d device.Device) error {
	examples := min(checkExamples, d.Lanes())
	want, err := takeStep(cpu.New(), examples)
	if err != nil {
		return err
	}
	got, err := takeStep(d, examples)
	if err != nil {
		return err
	}
	again, err := takeStep(d, examples)
	switch {
	case err != nil:
		return err
	case !near(got, want):
		return errors.New("it computes something else than the processor")
	case !slices.Equal(got, again):
		return errors.New("the same step gives other bits the second time")
	}
	return checkClipping(d, examples)
}

// near compares vectors by the norm of their difference. No number is near anything.
func near(got, want []float32) bool {
	var difference, norm float64
	for i, w := range want {
		difference += float64(got[i]-w) * float64(got[i]-w)
		norm += float64(w) * float64(w)
	}
	return difference <= checkTolerance*checkTolerance*norm
}

// takeStep returns the gradients of so many examples, one after another.
func takeStep(d device.Device, examples int) (all []float32, err error) {
	err = afterStep(d, examples, -1, func(_ device.Stream, gradients [][]float32) error {
		all = slices.Concat(gradients...)
		return nil
	})
	return all, err
}

// afterStep runs the check's network on so many examples, and calls use with the stream and their
// gradients. The lane poisoned, if there is such a one, gets a NaN among its inputs.
func afterStep(d device.Device, examples, poisoned int, use func(s device.Stream, gradients [][]float32) error) error {
	list, err := checkList()
	if err != nil {
		return err
	}
	exe, err := d.Compile(list)
	if err != nil {
		return err
	}
	defer device.Close(exe)
	for _, p := range list.Params() {
		if err := exe.SetParam(p.Name, wave(p.Len(), len(p.Name), 0.5)); err != nil {
			return err
		}
	}
	s, err := exe.NewStream()
	if err != nil {
		return err
	}
	for lane := range examples {
		for i, in := range list.Inputs {
			values := wave(list.Shapes[in.Value].Len(), 10*lane+i, 1)
			if lane == poisoned {
				values[0] = float32(math.NaN())
			}
			if err := s.SetInput(in.Name, lane, values); err != nil {
				return err
			}
		}
	}
	if err := s.Run(); err != nil {
		return err
	}
	gradients := make([][]float32, examples)
	for lane := range gradients {
		gradients[lane] = make([]float32, list.Trainable())
		if err := s.Gradient(lane, gradients[lane]); err != nil {
			return err
		}
	}
	return use(s, gradients)
}

// wave is numbers without a pattern that a kernel could hide a mistake in.
func wave(n, phase int, size float64) []float32 {
	v := make([]float32, n)
	for i := range v {
		v[i] = float32(size * math.Sin(float64(i*i+7*phase+1)))
	}
	return v
}

// checkList has the ops that fine-tuning spends its time in: convolutions, a norm,
// attention. One convolution is wide, for which GPUs have kernels of their own.
func checkList() (*device.OpList, error) {
	const channels, wide = 16, 128
	b := device.NewBuilder()
	shape := device.Shape{C: channels, H: 8, W: 8}
	x := b.Conv2D(b.Input("image", shape), b.Param("first", true, channels, channels, 3, 3), device.NoParam, device.Pad(1))
	x = b.GroupNorm(x, b.Param("gamma", false, channels), b.Param("beta", false, channels), 4, 1e-5, true)
	linear := func(name string) device.Value {
		return b.Linear(x, b.Param(name, false, channels, channels), device.NoParam)
	}
	x = b.Add(x, b.Attention(linear("query"), linear("key"), linear("value"), 2))
	x = b.Conv2D(x, b.Param("wide", false, wide, channels, 3, 3), device.NoParam, device.Pad(1))
	x = b.Conv2D(x, b.Param("last", true, channels, wide, 3, 3), device.NoParam, device.Pad(1))
	loss := b.MSE(x, b.Input("target", shape), b.Input("weight", device.Shape{C: 1, H: 1, W: 1}))
	return b.Gradient(loss, device.PerExample)
}
