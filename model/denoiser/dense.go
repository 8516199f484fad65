package denoiser

import (
	"fmt"
	"maps"
	"slices"

	"gorgonia.org/tensor"

	"github.com/dploda/dploda/internal/device/numeric/tensors"
	"github.com/dploda/dploda/internal/format/safetensors"
)

// Dense is Tensor with its dimensions. It has the base's memory: what is written to it is the
// base's weight from then on.
func (b *Base) Dense(name string) *tensor.Dense {
	for _, p := range b.params {
		if p.Name == name {
			return tensors.Of(b.tensors[name], p.Dims...)
		}
	}
	return nil
}

// FromDense returns the base of a config and its weights by name. It keeps the memory of those
// that lie in row-major order, and copies others.
func FromDense(c Config, weights map[string]*tensor.Dense) (*Base, error) {
	var list []safetensors.Tensor
	for _, name := range slices.Sorted(maps.Keys(weights)) {
		values, err := tensors.Values[float32](weights[name])
		if err != nil {
			return nil, fmt.Errorf("tensor %q: %w", name, err)
		}
		list = append(list, safetensors.Tensor{Name: name, Dims: weights[name].Shape(), Data: values})
	}
	return FromTensors(c, list)
}
