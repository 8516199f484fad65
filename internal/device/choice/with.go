//go:build cuda || simulated

package choice

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// canUseGPU says that a missing GPU is worth a word.
const canUseGPU = true

// machineGPUs is the way to the GPUs, by a driver's library; "" looks for that.
func machineGPUs(library string) gpus {
	return gpus{
		list: func() ([]driver.GPU, error) {
			t, err := openDriver(library)
			if err != nil {
				return nil, err
			}
			return t.GPUs()
		},
		open: func(c Choice, ordinal int) (device.Device, error) {
			t, err := openDriver(library)
			if err != nil {
				return nil, err
			}
			return cuda.New(t, cuda.Options{GPU: ordinal, Precision: cuda.Precision(c.precision), Lanes: c.batch})
		},
		try: func(c Choice, ordinal int) error {
			t, err := openDriver(library)
			if err != nil || simulated {
				return err
			}
			return tryApart(t, c, ordinal)
		},
	}
}
