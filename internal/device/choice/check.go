package choice

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/system/safeguard"
)

// checkTolerance is far above what 16 bits round away in a network of five layers, and
// far below what a kernel does that does not fit the GPU.
const checkTolerance = 0.05

// checkExamples is the number of examples in the self-check, if the device has as many lanes.
const checkExamples = 4

// Check takes one step of a small network on each GPU, twice, and compares it with the processor's. It then
// checks exactly what the sensitivity rests on. A GPU that was lost since it was opened fails it. There is nothing to
// check about the processor.
func (d *Device) Check() error { return cmp.Or(append(d.checkEach(), nil)...) }

// checkTime is far above what the self-check takes beside other work, and ends the wait for a GPU that hangs.
const checkTime = 5 * time.Minute

func (d *Device) checkEach() []error {
	failures := make([]error, len(d.cards))
	var all sync.WaitGroup
	for i, c := range d.cards {
		all.Go(func() { failures[i] = c.check() })
	}
	all.Wait()
	return failures
}

func (c card) check() (err error) {
	if simulated {
		return nil
	}
	done := make(chan error, 1)
	go func() { done <- safeguard.Contain(func() error { return check(c.device) }) }()
	select {
	case err = <-done:
	case <-time.After(checkTime):
		err = fmt.Errorf("it has not answered after %v", checkTime)
	}
	if err != nil {
		return fmt.Errorf("%s fails its self-check: %w", describe(c), err)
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
	// Work is fitted to fewer lanes, and which card or worker gets an example must not change its bits either.
	first := got[:len(got)/examples]
	few := device.Fit(d, examples)
	if err = checkLastLane(d, first); err == nil && few.Lanes() < d.Lanes() {
		err = checkLastLane(few, first)
	}
	if err != nil {
		return err
	}
	if tiled, ok := d.(tiledDevice); ok {
		if err := checkLastLane(tiled.OnTwoBlocks(), first); err != nil {
			return fmt.Errorf("where a block computes several tiles: %w", err)
		}
	}
	return checkClipping(few, examples)
}

// A tiledDevice divides a layer into tiles, and those among blocks of threads. On two blocks, the check's small
// layers take the path of a real run's, on which each block has several tiles.
type tiledDevice interface {
	OnTwoBlocks() device.Device
}

// checkLastLane moves the first example to the last lane, and fills all others with NaN. The sensitivity rests on
// its gradient and its integers keeping their bits, and on the others adding nothing.
func checkLastLane(d device.Device, want []float32) error {
	last := d.Lanes() - 1
	return afterStep(d, d.Lanes(), func(lane, input int, values []float32) {
		if lane == last {
			sound(0, input, values)
			return
		}
		for i := range values {
			values[i] = float32(math.NaN())
		}
	}, func(s device.Stream, gradients [][]float32) error {
		if !slices.EqualFunc(gradients[last], want, func(a, b float32) bool { return math.Float32bits(a) == math.Float32bits(b) }) {
			return errors.New("an example has other bits in the last lane, beside examples that are NaN")
		}
		scale, err := checkNorms(s, gradients, d.Lanes())
		if err != nil {
			return err
		}
		_, limit := rounded(want, scale[last])
		return checkSum(s, gradients, scale, limit)
	})
}

// sound fills each lane with the example of its number.
func sound(lane, input int, values []float32) { copy(values, wave(len(values), 10*lane+input, 1)) }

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
	err = afterStep(d, examples, sound, func(_ device.Stream, gradients [][]float32) error {
		all = slices.Concat(gradients...)
		return nil
	})
	return all, err
}

// afterStep runs the check's network on so many examples, and calls use with the stream and their
// gradients. fill makes the inputs.
func afterStep(d device.Device, examples int, fill func(lane, input int, values []float32), use func(s device.Stream, gradients [][]float32) error) error {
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
			values := make([]float32, list.Shapes[in.Value].Len())
			fill(lane, i, values)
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
// attention. One convolution is wide and has an adapter, for which GPUs have kernels of their own.
func checkList() (*device.OpList, error) {
	const channels, wide, rank = 16, 128, 4
	b := device.NewBuilder()
	shape := device.Shape{C: channels, H: 8, W: 8}
	x := b.Conv2D(b.Input("image", shape), b.Param("first", true, channels, channels, 3, 3), device.NoParam, device.Pad(1))
	x = b.GroupNorm(x, b.Param("gamma", false, channels), b.Param("beta", false, channels), 4, 1e-5, true)
	linear := func(name string) device.Value {
		return b.Linear(x, b.Param(name, false, channels, channels), device.NoParam)
	}
	x = b.Add(x, b.Attention(linear("query"), linear("key"), linear("value"), 2))
	frozen := b.Conv2D(x, b.Param("wide", false, wide, channels, 3, 3), device.NoParam, device.Pad(1))
	low := b.SiLU(b.Conv2D(x, b.Param("down", true, rank, channels, 3, 3), device.NoParam, device.Pad(1)))
	x = b.Add(frozen, b.Conv2D(low, b.Param("up", true, wide, rank, 1, 1), device.NoParam, device.Pad(0)))
	x = b.Conv2D(x, b.Param("last", true, channels, wide, 3, 3), device.NoParam, device.Pad(1))
	loss := b.MSE(x, b.Input("target", shape), b.Input("weight", device.Shape{C: 1, H: 1, W: 1}))
	return b.Gradient(loss, device.PerExample)
}
