//go:build cuda

package choice

import (
	"github.com/dploda/dploda/internal/device/cuda"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// canUseGPU says that a missing GPU is worth a word.
const canUseGPU = true

// opener is the way to the GPU of a person's choice, by a driver's library; "" looks for that.
func opener(chosen Choice, library string) func(Choice) (openedGPU, error) {
	return func(c Choice) (openedGPU, error) {
		t, err := driver.Open(library)
		if err == nil && chosen.precision == "" && c.precision != fallbackPrecision {
			err = tryApart(t, c)
		}
		if err != nil {
			return openedGPU{}, err
		}
		return openOn(t, c)
	}
}

func openOn(t *driver.Table, c Choice) (openedGPU, error) {
	d, err := cuda.New(t, cuda.Options{GPU: c.gpu, Precision: cuda.Precision(c.precision), Lanes: c.batch})
	if err != nil {
		return openedGPU{}, err
	}
	all, err := t.GPUs()
	if err != nil {
		return openedGPU{}, err
	}
	return openedGPU{d, all[c.gpu].Name, all[c.gpu].UUID}, nil
}
