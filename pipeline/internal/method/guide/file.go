package guide

import (
	"github.com/dploda/dploda/internal/attributes"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/safetensors"
	"github.com/dploda/dploda/pipeline/internal/phase/effects"
	"github.com/dploda/dploda/pipeline/internal/sampler"
	"github.com/dploda/dploda/pipeline/internal/statistics"
	"github.com/dploda/dploda/pipeline/internal/statistics/pooled"
	"github.com/dploda/dploda/pipeline/internal/statistics/textures"
	"github.com/dploda/dploda/pipeline/internal/statistics/tokens"
)

// settings are the metadata of a guide's file.
type settings struct {
	Image     [3]int `json:"image"`
	Thumbnail [2]int `json:"thumbnail"`
	texture.Depth
	Classes int `json:"classes"`
	// Components are those of each class that have means of their own; 0 if it has only one mean.
	Components int               `json:"components,omitempty"`
	Steering   textures.Steering `json:"steering"`
	// Direct guides steer nothing, so no unit is kept from the descent to validate them.
	Direct     bool              `json:"direct,omitempty"`
	Encoder    *pooled.Settings  `json:"encoder,omitempty"`
	Tokens     *tokens.Settings  `json:"tokens,omitempty"` // of the same encoder
	Attributes attributes.Schema `json:"attributes,omitempty"`
	Effects    effectSettings    `json:"effects,omitzero"`

	format3 bool // a stopped run of release 43d9c5f must resume to the same bytes
}

func (s settings) image() device.Shape {
	return device.Shape{C: s.Image[0], H: s.Image[1], W: s.Image[2]}
}

func (s settings) thumbnail() device.Shape {
	return device.Shape{C: s.Image[0], H: s.Thumbnail[0], W: s.Thumbnail[1]}
}

func (s settings) enlarges() bool { return s.image() != s.thumbnail() }

func (s settings) valid() bool {
	const maxLevels = 8
	i, t := s.image(), s.thumbnail()
	return (i.C == 1 || i.C == 3) && max(i.H, i.W) <= statistics.MaxSide && min(t.H, t.W, s.Classes, s.Levels) >= 1 && s.Levels <= maxLevels && t.H <= i.H && t.W <= i.W &&
		s.Components >= 0 && s.Components <= textures.MaxCohort && s.Steering.Valid() && (s.Encoder == nil || s.Encoder.Valid())
}

// A release is what a guide's file holds.
type release struct {
	settings
	models []*model // one for each kind
}

// kinds are the guide's kinds of statistics, in the order of their training. The first is required.
func (s *settings) kinds() []statistics.Kind {
	kinds := []statistics.Kind{textures.New(s.image(), s.thumbnail(), s.Depth, &s.Steering)}
	if s.Tokens != nil {
		kinds = append(kinds, tokens.New(s.Tokens, s.Encoder, s.image()))
	} else if s.Encoder != nil {
		kinds = append(kinds, pooled.New(s.Encoder))
	}
	return kinds
}

func newRelease(s settings) *release {
	r := &release{settings: s}
	for _, k := range r.kinds() {
		r.models = append(r.models, newModel(k, s.Classes, s.Components, s.Attributes))
	}
	return r
}

func (r *release) texture() *model { return r.models[0] }

func (r *release) tensors() (tensors []safetensors.Tensor) {
	for _, m := range r.models {
		tensors = append(tensors, m.tensors()...)
	}
	return tensors
}

// Format 4 is format 3 with components and an encoder, and format 5 has tokens or attributes too. The texture statistics' channels and
// levels belong to the format.
var (
	format3 = sampler.Container{Kind: name, Version: "3"}
	format4 = sampler.Container{Kind: name, Version: "4"}
	format5 = sampler.Container{Kind: name, Version: "5"}
)

func (r *release) encode() ([]byte, error) {
	container := format4
	if r.format3 {
		container = format3
	} else if r.Tokens != nil || len(r.Attributes) > 0 {
		container = format5
	}
	return container.Encode(r.settings, r.tensors())
}

// fit reports that a file of this many values has room for the tensors, which are about to be allocated.
func (s settings) fit(values int) bool {
	dim := 1000 // the textures have more
	if s.Encoder != nil {
		dim += s.Encoder.Dim()
	}
	if s.Tokens != nil {
		if !s.Tokens.Valid(s.Encoder, values) {
			return false
		}
		dim += s.Tokens.Pairs()
	}
	return s.Classes <= values/dim/(1+s.Components) && effects.Fits(s.Attributes, s.Classes, dim, values)
}

func decode(content []byte) (r *release, _ error) {
	container := format3
	for _, later := range []sampler.Container{format4, format5} {
		if later.Holds(content) {
			container = later
		}
	}
	s := settings{format3: container == format3}
	err := container.Decode(content, &s, func(values int) []safetensors.Tensor {
		if !s.valid() || !s.fit(values) {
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
