//go:build !cuda

package choice

import "errors"

const canUseGPU = false

// opener does not import the CUDA device, whose kernels would lie in every binary.
func opener(Choice, string) func(Choice) (openedGPU, error) {
	return func(Choice) (openedGPU, error) {
		return openedGPU{}, errors.New("this binary was built without CUDA; on Linux, go build -tags cuda ./cmd/dploda builds one with it")
	}
}
