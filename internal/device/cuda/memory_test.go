//go:build cuda && linux

package cuda

import (
	"errors"
	"runtime"
	"runtime/debug"
	"slices"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// ready compiles everyGradient and sets its parameters.
func ready(t *testing.T, d device.Device) device.Executable {
	l := everyGradient(t, device.PerExample, false)
	e, err := d.Compile(l)
	must(t, err)
	for _, p := range l.Params() {
		must(t, e.SetParam(p.Name, spread(p.Len(), 0.3)))
	}
	return e
}

// TestCloseFreesAll at once and without a collection. What was closed fails, and touches no memory.
func TestCloseFreesAll(t *testing.T) {
	d := emulated(t, Options{Precision: SIMT, Lanes: 2}).(*gpu)
	reclaim()
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	before, e := d.Free(), ready(t, d)
	s, err := e.NewStream()
	must(t, err)
	must(t, s.Run())
	during := d.Free()
	device.Close(e)
	device.Close(e)
	if after := d.Free(); during >= before || after != before {
		t.Errorf("%d bytes were free, then %d, and %d after Close", before, during, after)
	}
	s.ZeroGradient()
	_, made := e.NewStream()
	size := e.(*executable).list.Trainable()
	for i, err := range []error{
		made, e.SetTrainable(make([]float32, size)), s.SetInput("weight", 0, []float32{1}), s.SetIndex("class", 0, 0), s.Run(),
		s.Output("y", 0, make([]float32, 8*4*4)), s.Gradient(0, make([]float32, size)), s.SquaredNorms(make([]float64, 2)),
		s.Accumulate(1, []float64{1}, 1, make([]int32, size), make([]bool, 1)),
	} {
		if !errors.Is(err, errClosed) {
			t.Errorf("call %d after Close: %v", i, err)
		}
	}
}

// TestAllocationWaitsForWhatWasDropped, however long the driver takes to free it.
func TestAllocationWaitsForWhatWasDropped(t *testing.T) {
	t.Setenv("DPLODA_EMULATION_MEMORY", "8000000")
	d := emulated(t, Options{Precision: SIMT, Lanes: 1}).(*gpu)
	reclaim()
	const pieces = 16
	slow, prompt := *d.driver, d.driver
	slow.Free = func(at driver.Address) error {
		time.Sleep(100 * time.Millisecond)
		return prompt.Free(at)
	}
	d.driver = &slow
	free, first, second := d.Free(), new(stream), new(stream)
	held := hold(d, first)
	for range pieces {
		_, err := held.allocate(free / pieces)
		must(t, err)
	}
	next := hold(d, second)
	if _, err := next.allocate(free); err == nil {
		t.Fatal("memory that is in use was given again")
	}
	runtime.KeepAlive(first)
	_, err := next.allocate(free)
	must(t, err)
	next.release()
	runtime.KeepAlive(second)
}

// TestFit: a small batch takes few lanes, on the same kind and with the same bits for each example.
func TestFit(t *testing.T) {
	whole := emulated(t, Options{Precision: SIMT, Lanes: 256})
	for examples, want := range map[int]int{0: 8, 32: 32, 96: 96, 97: 104, 4000: 256} {
		if d := device.Fit(whole, examples); d.Lanes() != want || d.Kind() != whole.Kind() {
			t.Errorf("%d examples get %d lanes of %s", examples, d.Lanes(), d.Kind())
		}
	}
	gradient := func(examples int) []float32 {
		d := device.Fit(whole, examples)
		e := ready(t, d)
		defer device.Close(e)
		s, err := e.NewStream()
		must(t, err)
		must(t, errors.Join(s.SetInput("x", d.Lanes()-1, spread(8*4*4, 1)), s.SetInput("weight", d.Lanes()-1, []float32{1}), s.Run()))
		g := make([]float32, e.(*executable).list.Trainable())
		must(t, s.Gradient(d.Lanes()-1, g))
		return g
	}
	if g := gradient(8); !slices.Equal(g, gradient(16)) || g[0] == 0 {
		t.Error("the lanes change an example's gradient, or it has none")
	}
	if busy := whole.(device.Timed).Busy(); busy <= 0 || whole.(device.Timed).Busy() != busy {
		t.Errorf("the GPU was busy for %v, or still is", busy)
	}
}
