//go:build cuda && linux

package cuda

import (
	"errors"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/conformance"
	"github.com/dploda/dploda/internal/device/cuda/driver"
	"github.com/dploda/dploda/internal/device/cuda/emulation"
)

// emulated opens a device whose kernels run on the CPU.
func emulated(t *testing.T, o Options) device.Device {
	t.Helper()
	table, err := driver.Open(emulation.Library(t))
	if err != nil {
		t.Fatal(err)
	}
	d, err := New(table, o)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestConformanceInBFloat16(t *testing.T) {
	conformance.RunWithin(t, emulated(t, Options{Precision: BFloat16, Lanes: 4}), conformance.BFloat16)
}

func TestConformance(t *testing.T) {
	conformance.Run(t, emulated(t, Options{Precision: Float32, Lanes: 4}))
}

func TestASamplersStepsAreResident(t *testing.T) {
	conformance.Denoising().Check(t, emulated(t, Options{Precision: Float32, Lanes: 4}), conformance.Float32)
	conformance.Denoising().Check(t, emulated(t, Options{Precision: BFloat16, Lanes: 4}), conformance.BFloat16)
}

// TestLongSums: each product of the tensor cores is rounded towards 0, which must not add up.
func TestLongSums(t *testing.T) {
	const n, out = 1 << 14, 16
	b := device.NewBuilder()
	b.Output("y", b.Linear(b.Input("x", device.Shape{C: n, H: 1, W: 1}), b.Param("w", false, out, n), device.NoParam))
	l, err := b.Forward()
	if err != nil {
		t.Fatal(err)
	}
	x, w, want := make([]float32, n), make([]float32, out*n), make([]float32, out)
	for i := range x {
		x[i] = 1 + float32(i%7)/10
	}
	for i := range w {
		w[i] = 1 + float32(i%11)/10
	}
	for o := range want {
		var sum float64
		for i, x := range x {
			sum += float64(x) * float64(w[o*n+i])
		}
		want[o] = float32(sum)
	}
	for _, p := range []Precision{Float32, SIMT} {
		e, err := emulated(t, Options{Precision: p, Lanes: 1}).Compile(l)
		if err != nil {
			t.Fatal(err)
		}
		if err := e.SetParam("w", w); err != nil {
			t.Fatal(err)
		}
		s, err := e.NewStream()
		if err != nil {
			t.Fatal(err)
		}
		got := make([]float32, out)
		if err := errors.Join(s.SetInput("x", 0, x), s.Run(), s.Output("y", 0, got)); err != nil {
			t.Fatal(err)
		}
		near(t, string(p), got, want)
	}
}

// TestOthersDuringACapture: what another goroutine does waits until a capture has ended, if it
// can wait for the whole GPU, for that ends the capture.
func TestOthersDuringACapture(t *testing.T) {
	table, err := driver.Open(emulation.Library(t))
	if err != nil {
		t.Fatal(err)
	}
	faulty, others := *table, make(chan error)
	d, err := New(&faulty, Options{Precision: Float32, Lanes: 1})
	if err != nil {
		t.Fatal(err)
	}
	faulty.EndCapture = func(s driver.Stream) (driver.Graph, error) {
		go func() {
			_, err := newTransfer((&executable{gpu: d.(*gpu)}).newStream(nil), 1)
			others <- err
		}()
		go func() {
			others <- d.(*gpu).do(func() error {
				_, err := d.(*gpu).function("relu", 0)
				return err
			})
		}()
		select {
		case err := <-others:
			t.Fatalf("memory was taken or a kernel loaded during a capture (%v)", err)
		case <-time.After(20 * time.Millisecond):
		}
		return table.EndCapture(s)
	}
	if _, err := d.(*gpu).trial(); err != nil {
		t.Error(err)
	}
	if err := errors.Join(<-others, <-others); err != nil {
		t.Error(err)
	}
}

// TestAGPUThatFails: the error says that it is the GPU, and not the driver's words alone.
func TestAGPUThatFails(t *testing.T) {
	table, err := driver.Open(emulation.Library(t))
	if err != nil {
		t.Fatal(err)
	}
	faulty := *table
	d, err := New(&faulty, Options{Precision: Float32, Lanes: 1})
	if err != nil {
		t.Fatal(err)
	}
	faulty.Synchronize = func(driver.Stream) error { return errors.New("unspecified launch failure") }
	if _, err := d.(*gpu).trial(); err == nil || err.Error() != "the GPU fails: unspecified launch failure" {
		t.Error(err)
	}
}

// TestManyHeads: a grid has room for the largest micro-batch with any number of heads.
func TestManyHeads(t *testing.T) {
	const heads = 17 // times maxLanes is more than a dimension of a grid
	b := device.NewBuilder()
	x := b.Input("x", device.Shape{C: heads, H: 1, W: 2})
	b.Output("y", b.Attention(x, x, x, heads))
	l, err := b.Forward()
	if err != nil {
		t.Fatal(err)
	}
	e, err := emulated(t, Options{Precision: Float32, Lanes: maxLanes}).Compile(l)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := e.NewStream(); err != nil {
		t.Error(err)
	}
}

// Poison implements [conformance.Poisoner].
func (s *stream) Poison() {
	for _, m := range []struct {
		at    driver.Address
		bytes int64
	}{{s.arena, s.plan.arena}, {s.scratch, s.plan.scratch}} {
		nan, err := newTransfer(s.executable.newStream(nil), int(m.bytes))
		s.check(err)
		for i := range nan.host {
			nan.host[i] = 0xff
		}
		s.check(s.run(func() { s.check(s.driver().CopyIn(s.cuda, m.at, nan.at, m.bytes)) }))
	}
}
