package guide

import (
	"github.com/dploda/dploda/internal/attributes"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/method/guide/superseded/components"
	"github.com/dploda/dploda/internal/safetensors"
	"github.com/dploda/dploda/internal/sampler"
	"github.com/dploda/dploda/internal/statistics/pooled"
	"github.com/dploda/dploda/internal/statistics/textures"
	"github.com/dploda/dploda/internal/statistics/tokens"
	"github.com/dploda/dploda/pipeline/results"
)

// earlierSettings are those in a file of formats 3 to 5.
type earlierSettings struct {
	Image     [3]int `json:"image"`
	Thumbnail [2]int `json:"thumbnail"`
	texture.Depth
	Classes    int               `json:"classes"`
	Components int               `json:"components,omitempty"`
	Steering   textures.Steering `json:"steering"`
	Encoder    *pooled.Settings  `json:"encoder,omitempty"`
	Tokens     *tokens.Settings  `json:"tokens,omitempty"`
	Attributes attributes.Schema `json:"attributes,omitempty"`
	Effects    effectSettings    `json:"effects,omitzero"`
}

// store also returns the container of the earliest format that can hold the settings.
func (q quirks) store(s settings) (earlierSettings, sampler.Container) {
	e := earlierSettings{s.Image, s.Thumbnail, s.Depth, s.Classes, q.components, s.Steering, nil, nil, s.Attributes, s.Effects}
	for _, b := range s.Blocks {
		switch own := b.Settings.(type) {
		case *pooled.Settings:
			e.Encoder = own
		case *tokens.Block:
			e.Encoder, e.Tokens = own.Encoder, own.Tokens
		}
	}
	switch {
	case q.coarse:
		e.Steering = e.Steering.Coarsened()
		return e, containerOf(textureFormat)
	case e.Tokens != nil || len(e.Attributes) > 0:
		return e, containerOf(config.TokenFormat)
	}
	return e, containerOf(config.LayoutFormat)
}

// restore is the inverse of store.
func (e earlierSettings) restore() settings {
	s := settings{Image: e.Image, Thumbnail: e.Thumbnail, Depth: e.Depth, Classes: e.Classes, Steering: e.Steering, Attributes: e.Attributes, Effects: e.Effects}
	if e.Tokens != nil {
		s.Blocks = []block{{"tokens", &tokens.Block{Encoder: e.Encoder, Tokens: e.Tokens}}}
	} else if e.Encoder != nil {
		s.Blocks = []block{{"pooled", e.Encoder}}
	}
	return s
}

// An earlierLink is such a file's.
type earlierLink struct {
	link
	stored     earlierSettings
	components []components.Means // of each model, or nil
}

// earlierContainer is that of a file of these formats, if it is one.
func earlierContainer(content []byte) (sampler.Container, bool) {
	for format := textureFormat; format < config.Format; format++ {
		if c := containerOf(format); c.Holds(content) {
			return c, true
		}
	}
	return container, false
}

// holdsEarlier leaves a direct classifier, which has the same containers, to today's code.
func holdsEarlier(content []byte) bool {
	_, ok := earlierContainer(content)
	if ok {
		_, err := decodeDirect(content)
		ok = err != nil
	}
	return ok
}

func readEarlier(content []byte) (l earlierLink, _ error) {
	c, _ := earlierContainer(content)
	err := c.Decode(content, &l.stored, l.allocate)
	return l, err
}

// allocate returns no tensors if the stored settings are impossible in a file of this many values.
func (l *earlierLink) allocate(values int) []safetensors.Tensor {
	s, n := l.stored.restore(), l.stored.Components
	if !s.valid() || n < 0 || n > textures.MaxCohort || !s.fit(values) {
		return nil
	}
	l.release = newRelease(s)
	for i := 0; i < len(l.models) && n > 0; i++ {
		if s.Classes*n*l.models[i].dim > values {
			return nil
		}
		l.components = append(l.components, addComponents(l.models[i], n))
	}
	return l.tensors()
}

func openEarlier(g *sampler.Generator, _ *results.Recipe, content []byte) (sampler.Link, error) {
	l, err := readEarlier(content)
	if err != nil {
		return nil, err
	}
	return l, l.check(g)
}

func describeEarlier(content []byte) (string, error) {
	l, err := readEarlier(content)
	if err != nil {
		return "", err
	}
	return l.String(), nil
}

func (l earlierLink) Export(g *sampler.Generator) sampler.Export {
	e := l.link.Export(g)
	e.Settings["guide"] = l.stored
	return e
}
