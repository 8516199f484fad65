package teacher

import (
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/format/safetensors"
)

// The keys of the file's metadata.
const (
	keyFormat  = "dploda.teacher"
	keyEncoder = "dploda.encoder_sha256"

	format = "1"
)

// Parse reads a teacher's file.
func Parse(content []byte) (*Teacher, error) {
	tensors, metadata, err := safetensors.Decode(content)
	if err != nil {
		return nil, err
	}
	if version := metadata[keyFormat]; version != format {
		return nil, fmt.Errorf("it has teacher format %q; this dploda reads %q", version, format)
	}
	values := map[string][]float32{}
	for _, t := range tensors {
		values[t.Name] = t.Data
	}
	sums, noise, center, weights := values["sums"], values["noise"], values["center"], values["weights"]
	row := len(center) + 1
	if row < 2 || len(noise) != 1 || len(weights) == 0 || len(weights)%row != 0 || len(sums) != len(weights) {
		return nil, errors.New("its tensors sums, noise, center and weights do not fit together")
	}
	return &Teacher{
		Encoder: metadata[keyEncoder], Noise: noise[0], Center: center,
		Sums: slices.Collect(slices.Chunk(sums, row)), Weights: slices.Collect(slices.Chunk(weights, row)),
	}, nil
}
