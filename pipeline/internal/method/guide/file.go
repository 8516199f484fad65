package guide

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/format/jsonfile"
	"github.com/dploda/dploda/internal/safetensors"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/phase/effects"
	"github.com/dploda/dploda/pipeline/internal/sampler"
)

// isToday reports that a config has today's format. A direct guide has not.
func isToday(r *phase.Run) bool { return r.Spec.Guide != nil && r.Spec.Guide.Format == config.Format }

func container(format int) sampler.Container {
	return sampler.Container{Kind: name, Version: strconv.Itoa(format)}
}

// stored returns the settings as a file has them, and its format.
func (s settings) stored() (_ settings, format int) {
	if !s.piloted {
		return s.storedEarlier()
	}
	return s, config.Format
}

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

func (r *release) encode() ([]byte, error) {
	s, format := r.stored()
	return container(format).Encode(s, r.tensors())
}

// fit reports that a file of this many values has room for the tensors, which are about to be allocated.
func (s settings) fit(values int) bool {
	dim, constants := 1000, 0 // the textures have more
	for _, b := range s.Blocks {
		d, c := b.Settings.Dims()
		dim, constants = dim+d, constants+c
	}
	return constants <= values && s.Classes <= values/dim/(1+s.Components) && effects.Fits(s.Attributes, s.Classes, dim, values)
}

func decode(content []byte) (r *release, _ error) {
	format := firstFormat
	for format < config.Format && !container(format).Holds(content) {
		format++
	}
	s := settings{piloted: format == config.Format}
	err := container(format).Decode(content, &s, func(values int) []safetensors.Tensor {
		if !s.piloted {
			s.quirks = quirksIn(format)
			s.restoreBlocks()
		}
		if !s.valid() || s.earlierBlocks != (earlierBlocks{}) || !s.fit(values) {
			return nil
		}
		r = newRelease(s)
		return r.tensors()
	})
	if err != nil {
		return nil, err
	}
	return r, nil
}
