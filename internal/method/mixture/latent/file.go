package latent

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/phase/sampler"
)

// The keys of a file's metadata, and its format.
const (
	keyFormat = "dploda.mixture"
	keySpec   = "dploda.spec"
	format    = "3"
)

// tensors returns the tensors that Sample reads. They share the mixture's memory.
func (m *Mixture) tensors() []safetensors.Tensor {
	c, k, f, d := m.Classes, m.Components, m.features(), m.Directions
	return []safetensors.Tensor{
		{Name: "colours", Dims: []int{m.Shape[0], m.Shape[0]}, Data: m.colours},
		{Name: "oriented", Dims: []int{1}, Data: m.oriented},
		{Name: "weights", Dims: []int{c, k}, Data: m.weights},
		{Name: "means", Dims: []int{c, k, f}, Data: m.means},
		{Name: "radii", Dims: []int{c, k}, Data: m.radii},
		{Name: "units", Dims: []int{f}, Data: m.scales},
		{Name: "basis", Dims: []int{f, d}, Data: m.basis},
		{Name: "factors", Dims: []int{c, k, d, d}, Data: m.factors},
		{Name: "stretch", Dims: []int{c, k, 2, m.quantiles()}, Data: m.stretch},
	}
}

// tables returns tensors that follow from the spec, so that other programs need not derive them.
func (m *Mixture) tables() []safetensors.Tensor {
	low := make([]float32, len(m.low))
	for j, i := range m.low {
		low[j] = float32(i)
	}
	bands := slices.Repeat([]float32{-1}, len(m.slope))
	for b, band := range m.band {
		for _, i := range band {
			bands[i] = float32(b)
		}
	}
	return []safetensors.Tensor{
		{Name: "frequencies", Dims: []int{len(low)}, Data: low},
		{Name: "bands", Dims: m.Shape[:], Data: bands},
		{Name: "slopes", Dims: m.Shape[:], Data: m.slope},
		{Name: "limit", Dims: []int{1}, Data: []float32{m.limit()}},
	}
}

// Encode returns the mixture as a safetensors file.
func (m *Mixture) Encode() ([]byte, error) {
	spec, err := json.Marshal(m.Spec)
	if err != nil {
		return nil, err
	}
	return safetensors.Encode(append(m.tensors(), m.tables()...), map[string]string{keyFormat: format, keySpec: string(spec)})
}

// Holds reports whether a file has this format.
var Holds = sampler.Container{Kind: name, Version: format}.Holds

// Decode reads what Encode wrote, to sample from it. The words of its errors follow a path.
func Decode(content []byte) (*Mixture, error) {
	stored, metadata, err := safetensors.Decode(content)
	if err != nil {
		return nil, fmt.Errorf("is not a readable safetensors file: %w", err)
	}
	if metadata[keyFormat] != format {
		return nil, fmt.Errorf("has mixture format %q, not %s", metadata[keyFormat], format)
	}
	var s Spec
	if err := errors.Join(json.Unmarshal([]byte(metadata[keySpec]), &s), s.Validate()); err != nil {
		return nil, fmt.Errorf("is damaged: %w", err)
	}
	if 4*(s.total()*(s.features()+s.Directions*s.Directions)+s.shape().Len()) > len(content) { // before memory is taken
		return nil, errors.New("is damaged: it is too short for its components")
	}
	m := New(s, 0)
	for _, want := range m.tensors() {
		i := slices.IndexFunc(stored, func(t safetensors.Tensor) bool { return t.Name == want.Name && slices.Equal(t.Dims, want.Dims) })
		if i < 0 || slices.ContainsFunc(stored[i].Data, func(v float32) bool { return v-v != 0 }) {
			return nil, fmt.Errorf("is damaged: it lacks a tensor %s of %v finite numbers", want.Name, want.Dims)
		}
		copy(want.Data, stored[i].Data)
	}
	return m, nil
}
