package sampler

import (
	"sync/atomic"
	"testing"

	"github.com/dploda/dploda/internal/device"
)

// countingDevice counts the streams of executables that have not been closed.
type countingDevice struct {
	device.Device
	streams atomic.Int32
}

type countingExecutable struct {
	device.Executable
	device  *countingDevice
	streams atomic.Int32
}

func (d *countingDevice) Compile(list *device.OpList) (device.Executable, error) {
	exe, err := d.Device.Compile(list)
	return &countingExecutable{Executable: exe, device: d}, err
}

func (e *countingExecutable) NewStream() (device.Stream, error) {
	e.streams.Add(1)
	e.device.streams.Add(1)
	return e.Executable.NewStream()
}

func (e *countingExecutable) Close() { e.device.streams.Add(-e.streams.Swap(0)) }

func TestBatchesShareTheNetworksStreams(t *testing.T) {
	g := untrained(t, mixer{})
	dev := &countingDevice{Device: g.Device}
	g.Device, g.Threads, g.Settings.Autoguidance = dev, 1, true
	c, err := g.Compile()
	if err != nil {
		t.Fatal(err)
	}
	for batch := range 3 {
		if err := c.Sampler.Sample(t.Context(), c.Denoiser, c.Requests([]int{batch}), func(int, []uint8) {}); err != nil {
			t.Fatal(err)
		}
	}
	if n := dev.streams.Load(); n != 2 {
		t.Errorf("three batches took %d streams, want one of the adapted network and one of the base", n)
	}
	c.Close()
	if n := dev.streams.Load(); n != 0 {
		t.Errorf("%d streams are left after Close", n)
	}
}
