//go:build !cuda && !simulated

package choice

import (
	"errors"

	"github.com/dploda/dploda/internal/device/cuda/driver"
)

const canUseGPU, simulated = false, false

// machineGPUs does not import the CUDA device, whose kernels would lie in every binary.
func machineGPUs(string) gpus {
	return gpus{list: func() ([]driver.GPU, error) {
		return nil, errors.New("this binary was built without CUDA; on Linux, go build -tags cuda ./cmd/dploda builds one with it")
	}}
}
