package guide

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/format/jsonfile"
	"github.com/dploda/dploda/internal/safetensors"
)

// The file in share/, the keys of its metadata, and its format. The features' geometry belongs to the format.
const (
	file        = "guide.safetensors"
	keyFormat   = "dploda.guide"
	keySteering = "dploda.steering"
	version     = "1"
)

// tensors share the model's memory.
func (m *model) tensors() []safetensors.Tensor {
	return []safetensors.Tensor{
		{Name: "filters", Dims: []int{scales, filters, taps}, Data: m.filters},
		{Name: "centre", Dims: []int{dimensions}, Data: m.centre},
		{Name: "templates", Dims: []int{m.classes(), meansAt}, Data: m.templates},
		{Name: "weights", Dims: []int{inputs, m.stride()}, Data: m.weights},
		{Name: "counts", Dims: []int{m.classes()}, Data: m.counts},
		{Name: "known", Dims: []int{m.classes()}, Data: m.known},
	}
}

func encode(m *model, s steering) ([]byte, error) {
	settings, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	return safetensors.Encode(m.tensors(), map[string]string{keyFormat: version, keySteering: string(settings)})
}

func decode(content []byte) (m *model, s steering, _ error) {
	list, metadata, err := safetensors.Decode(content)
	if err != nil {
		return nil, s, fmt.Errorf("it is not a readable safetensors file: %w", err)
	}
	if metadata[keyFormat] != version {
		return nil, s, fmt.Errorf("it has guide format %q; this dploda reads %q", metadata[keyFormat], version)
	}
	if err := jsonfile.DecodeStrict([]byte(metadata[keySteering]), &s); err != nil || !s.valid() {
		return nil, s, errors.New("its steering settings are damaged")
	}
	stored := map[string]safetensors.Tensor{}
	for _, t := range list {
		stored[t.Name] = t
	}
	classes := len(stored["counts"].Data)
	if classes < 2 || classes*inputs > len(content) { // before memory is taken
		return nil, s, fmt.Errorf("it is damaged: it cannot have %d classes", classes)
	}
	m = newModel(classes)
	for _, want := range m.tensors() {
		t := stored[want.Name]
		if !slices.Equal(t.Dims, want.Dims) || copy(want.Data, t.Data) != len(want.Data) || !kernel.Clamp(want.Data, 1e12) {
			return nil, s, fmt.Errorf("it is damaged: it lacks a tensor %s of %v numbers", want.Name, want.Dims)
		}
	}
	return m, s, nil
}
