package sampler

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/format/jsonfile"
	"github.com/dploda/dploda/internal/format/safetensors"
)

// A Container is a safetensors file whose metadata hold its format's version, and its settings as JSON.
type Container struct{ Kind, Version string }

// KeySettings is the key of the settings in the metadata.
const KeySettings = "dploda.settings"

// Encode returns the file.
func (c Container) Encode(settings any, tensors []safetensors.Tensor) ([]byte, error) {
	text, err := json.Marshal(settings)
	if err != nil {
		return nil, err
	}
	return safetensors.Encode(tensors, map[string]string{"dploda." + c.Kind: c.Version, KeySettings: string(text)})
}

// Holds reports whether a file has the container's kind and version.
func (c Container) Holds(content []byte) bool {
	_, metadata, _ := safetensors.Decode(content) // Container.Decode reports a damaged file
	return metadata["dploda."+c.Kind] == c.Version
}

// Decode reads the settings, and then fills the tensors that allocate returns. allocate is told the most values that
// the file can hold, and returns nil if the settings are impossible or need more.
func (c Container) Decode(content []byte, settings any, allocate func(values int) []safetensors.Tensor) error {
	stored, metadata, err := safetensors.Decode(content)
	if err != nil {
		return fmt.Errorf("it is not a readable safetensors file: %w", err)
	}
	if version := metadata["dploda."+c.Kind]; version != c.Version {
		return fmt.Errorf("it has %s format %q, which this dploda does not read: use the one that wrote it", c.Kind, version)
	}
	var tensors []safetensors.Tensor
	if jsonfile.DecodeStrict([]byte(metadata[KeySettings]), settings) == nil {
		tensors = allocate(len(content) / 4)
	}
	if tensors == nil {
		return errors.New("its settings are damaged")
	}
	for _, want := range tensors {
		values, err := Values(stored, want.Name, want.Dims...)
		if err != nil {
			return err
		}
		copy(want.Data, values)
	}
	return nil
}

// Values returns the values of the tensor with this name and shape. It clamps them to ±1e9, and refuses a NaN.
func Values(tensors []safetensors.Tensor, name string, dims ...int) ([]float32, error) {
	for _, t := range tensors {
		if t.Name == name && slices.Equal(t.Dims, dims) && len(t.Bytes) == 0 && linalg.Clamp(t.Data, 1e9) {
			return t.Data, nil
		}
	}
	return nil, fmt.Errorf("it is damaged: it lacks a tensor %s of %v numbers", name, dims)
}
