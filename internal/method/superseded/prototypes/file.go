package prototypes

import (
	"errors"
	"fmt"

	"github.com/dploda/dploda/internal/numeric/tensors"
	"github.com/dploda/dploda/internal/safetensors"
	"github.com/dploda/dploda/internal/stored/compat"
	"github.com/dploda/dploda/internal/stored/prototype"
)

// File lies beside the adapter of a run that had prototypes.
const File = compat.PrototypesFile

// Encode is prototypes.safetensors: the centres
// [class][cluster][channel][side][side] and their weights [class][cluster].
func Encode(c *prototype.Centers, base string) ([]byte, error) {
	pixels, weights := c.Dense()
	return safetensors.Encode([]safetensors.Tensor{
		{Name: "prototypes", Dims: pixels.Shape(), Data: c.Pixels},
		{Name: "weights", Dims: weights.Shape(), Data: c.Weights},
	}, map[string]string{"base": base})
}

// Decode is the inverse of Encode. What it returns serves to
// sample: no more rounds can follow. The words of its errors follow a path.
func Decode(content []byte) (*prototype.Centers, error) {
	stored, _, err := safetensors.Decode(content)
	if err != nil {
		return nil, fmt.Errorf("is not a readable safetensors file: %w", err)
	}
	var pixels, weights *safetensors.Tensor
	for i := range stored {
		switch stored[i].Name {
		case "prototypes":
			pixels = &stored[i]
		case "weights":
			weights = &stored[i]
		}
	}
	if pixels == nil || weights == nil || len(pixels.Dims) != 5 || len(weights.Dims) != 2 || len(pixels.Data) == 0 || len(weights.Data) == 0 {
		return nil, errors.New("has no tensors prototypes [class, cluster, channel, side, side] and weights [class, cluster]")
	}
	c, err := prototype.FromDense(tensors.Of(pixels.Data, pixels.Dims...), tensors.Of(weights.Data, weights.Dims...))
	if err != nil {
		return nil, fmt.Errorf("holds what cannot be: %w", err)
	}
	return c, nil
}
