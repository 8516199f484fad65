//go:build cuda && linux

package choice

import (
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device/cuda"
	"github.com/dploda/dploda/internal/device/cuda/driver"
	"github.com/dploda/dploda/internal/device/cuda/emulation"
)

// TestTheDeviceOfAGPUPassesTheCheck in both precisions and with a micro-batch smaller than
// the check's, its kernels on the CPU.
func TestTheDeviceOfAGPUPassesTheCheck(t *testing.T) {
	table, err := driver.Open(emulation.Library(t))
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range []cuda.Options{{Precision: cuda.BFloat16, Lanes: 16}, {Precision: cuda.Float32, Lanes: 8}, {Precision: cuda.BFloat16, Lanes: 1}} {
		d, err := cuda.New(table, o)
		if err != nil {
			t.Fatal(err)
		}
		if err := check(d); err != nil {
			t.Errorf("%s: %v", d.Kind(), err)
		}
	}
}

// TestAT4IsTaken without an option, as a kind of its own.
func TestAT4IsTaken(t *testing.T) {
	t.Setenv("DPLODA_EMULATION_CAPABILITY", "75")
	c := Choice{name: "cuda", batch: 2}
	d, err := c.open(machineGPUs(emulation.Library(t)))
	if err != nil || d.Kind() != "cuda-sm75-f32-simt-v3-2" || d.cards[0].UUID == "" {
		t.Errorf("%v, %v", d, err)
	}
}

// TestAFaultInTheSelfCheckLeavesTheFallback: within this process it would end every later use of the GPU.
func TestAFaultInTheSelfCheckLeavesTheFallback(t *testing.T) {
	c := Choice{name: "cuda", batch: 2}
	for faulty, want := range map[string]string{"": "cuda-sm90a-bf16-v3-2", "_bf16": "cuda-sm90-f32-simt-v3-2"} {
		t.Setenv("DPLODA_EMULATION_FAULTY", faulty)
		d, err := c.open(machineGPUs(emulation.Library(t)))
		if err != nil || d.Kind() != want || strings.Contains(d.String(), "CUDA_ERROR_LAUNCH_FAILED") != (faulty != "") {
			t.Errorf("with faults in %q: %v, %v", faulty, d, err)
		}
	}
}

// TestTheCheckReachesABlocksSecondTile: with four lanes every convolution of the check has one tile, so only the step on
// two blocks launches two. A fault in those launches alone must fail the check.
func TestTheCheckReachesABlocksSecondTile(t *testing.T) {
	table, err := driver.Open(emulation.Library(t))
	if err != nil {
		t.Fatal(err)
	}
	convolutions := map[driver.Function]bool{}
	faulty := *table
	faulty.Function = func(m driver.Module, name string) (driver.Function, error) {
		f, err := table.Function(m, name)
		convolutions[f] = strings.HasPrefix(name, "convolution_")
		return f, err
	}
	faulty.Launch = func(s driver.Stream, l driver.Launch) error {
		if convolutions[l.Function] && l.Grid[0] == 2 {
			return nil
		}
		return table.Launch(s, l)
	}
	d, err := cuda.New(&faulty, cuda.Options{Precision: cuda.BFloat16, Lanes: 4})
	if err != nil {
		t.Fatal(err)
	}
	if err := check(d); err == nil || !strings.Contains(err.Error(), "several tiles") {
		t.Errorf("the check gives %v", err)
	}
}
