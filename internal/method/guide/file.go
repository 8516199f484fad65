package guide

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/dploda/dploda/internal/format/jsonfile"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase/effects"
	"github.com/dploda/dploda/internal/phase/sampler"
)

// Container identifies the file.
var Container = sampler.Container{Kind: name, Version: strconv.Itoa(config.Format)}

// UnmarshalJSON reads the settings of the type that the name has.
func (b *block) UnmarshalJSON(text []byte) error {
	var raw struct {
		Name     string          `json:"name"`
		Settings json.RawMessage `json:"settings"`
	}
	if err := jsonfile.DecodeStrict(text, &raw); err != nil {
		return err
	}
	i := slices.IndexFunc(blockTypes, func(t blockType) bool { return t.name == raw.Name })
	if i < 0 {
		return fmt.Errorf("there is no block %q", raw.Name)
	}
	*b = block{raw.Name, blockTypes[i].blank()}
	return jsonfile.DecodeStrict(raw.Settings, b.Settings)
}

// fit reports whether a file of so many values has room for the tensors. It guards their allocation.
func (s settings) fit(values int) bool {
	dim, constants := 1000, 0 // the textures have more
	for _, b := range s.Blocks {
		d, c := b.Settings.Dims()
		dim, constants = dim+d, constants+c
	}
	return constants <= values && s.Classes <= values/dim && effects.Fits(s.Attributes, s.Classes, dim, values)
}

func decode(content []byte) (r *release, _ error) {
	var s settings
	err := Container.Decode(content, &s, func(values int) []safetensors.Tensor {
		if !s.valid() || !s.fit(values) {
			return nil
		}
		r = newRelease(s)
		return r.tensors()
	})
	return r, err
}
