//go:build cuda && linux

package encoder

import (
	"math"
	"testing"

	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/cuda"
	"github.com/dploda/dploda/internal/device/cuda/driver"
	"github.com/dploda/dploda/internal/device/cuda/emulation"
)

// TestAGPUHasTheProcessorsSlope, by its kernels in the emulation.
func TestAGPUHasTheProcessorsSlope(t *testing.T) {
	table, err := driver.Open(emulation.Library(t))
	must(t, err)
	gpu, err := cuda.New(table, cuda.Options{Precision: cuda.Float32, Lanes: 2})
	must(t, err)
	c := newSlopeCase(cutEncoder(t), 3)
	var off, whole float64
	want := c.gradient(t, cpu.New())
	for i, got := range c.gradient(t, gpu) {
		off, whole = math.Hypot(off, float64(got-want[i])), math.Hypot(whole, float64(want[i]))
	}
	if !(off < 1e-3*whole) {
		t.Errorf("it is off by %.2g of %.2g", off, whole)
	}
}
