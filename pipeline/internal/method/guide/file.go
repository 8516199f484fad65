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
	"github.com/dploda/dploda/pipeline/internal/statistics/pooled"
	"github.com/dploda/dploda/pipeline/internal/statistics/tokens"
)

// A version is what a config's or a file's format means. Stopped runs of earlier releases must resume to the same bytes.
// The texture statistics' channels and levels belong to every format.
type version struct {
	coarse   bool // steering weights low frequencies up
	clusters bool // a class may have components
	targets  bool // an encoder's block has its tokens
	additive bool // the config's share is one of μ², and not of ε
	piloted  bool // the means are denoised along a pilot's axes
}

const firstFormat = 3

func versionOf(r *phase.Run) version {
	format := firstFormat
	if r.Spec.Guide != nil {
		format = max(format, r.Spec.Guide.Format)
	}
	if r.Encoder != nil {
		format = max(format, config.LayoutFormat)
	}
	v := versionIn(format)
	v.clusters = v.clusters && r.Spec.Guide != nil && len(r.Attributes) == 0 && !(v.targets && r.Encoder != nil)
	return v
}

func versionIn(format int) version {
	return version{coarse: format == firstFormat, clusters: firstFormat < format && format < config.Format, targets: format >= config.TokenFormat, additive: format >= config.Format, piloted: format >= config.Format}
}

func container(format int) sampler.Container {
	return sampler.Container{Kind: name, Version: strconv.Itoa(format)}
}

// earlierBlocks are how formats 4 and 5 store their one block. They are nil outside a file.
type earlierBlocks struct {
	Encoder *pooled.Settings `json:"encoder,omitempty"`
	Tokens  *tokens.Settings `json:"tokens,omitempty"`
}

// stored returns the settings as a file has them, and the earliest format that can hold them.
func (s settings) stored() (_ settings, format int) {
	if s.piloted {
		return s, config.Format
	}
	for _, b := range s.Blocks {
		switch own := b.Settings.(type) {
		case *pooled.Settings:
			s.Encoder = own
		case *tokens.Block:
			s.Encoder, s.Tokens = own.Encoder, own.Tokens
		}
	}
	switch s.Blocks = nil; {
	case s.coarse:
		return s, firstFormat
	case s.Tokens != nil || len(s.Attributes) > 0:
		return s, config.TokenFormat
	}
	return s, config.LayoutFormat
}

// restore is the inverse of stored.
func (s *settings) restore() {
	if s.Tokens != nil {
		s.Blocks = []block{{"tokens", &tokens.Block{Encoder: s.Encoder, Tokens: s.Tokens}}}
	} else if s.Encoder != nil {
		s.Blocks = []block{{"pooled", s.Encoder}}
	}
	s.earlierBlocks = earlierBlocks{}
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
	s := settings{version: versionIn(format)}
	err := container(format).Decode(content, &s, func(values int) []safetensors.Tensor {
		if s.restore(); !s.valid() || !s.fit(values) {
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
