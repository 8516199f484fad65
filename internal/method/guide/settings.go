package guide

import (
	"slices"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/clipped"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/statistics/pooled"
	"github.com/dploda/dploda/internal/phase/statistics/textures"
	"github.com/dploda/dploda/internal/phase/statistics/tokens"
)

// settings are the metadata of a guide's file.
type settings struct {
	Image     [3]int `json:"image"`
	Thumbnail [2]int `json:"thumbnail"`
	texture.Depth
	Classes  int               `json:"classes"`
	Steering textures.Steering `json:"steering"`
	// At the end of a pass, one in Coast of its steps follow the momentum alone. With 0, none do.
	Coast      int               `json:"coast,omitempty"`
	Attributes attributes.Schema `json:"attributes,omitempty"`
	Effects    effectSettings    `json:"effects,omitzero"`
	// Blocks follow the textures, in the order of their training.
	Blocks []block `json:"blocks,omitempty"`

	warmup statistics.Pass // takes the place of Steering.Enlarge if a block is released
}

// A block is a kind of statistics with its settings.
type block struct {
	Name     string              `json:"name"`
	Settings statistics.Settings `json:"settings"`
}

// A blockType is registered in blockTypes.
type blockType struct {
	name  string
	blank func() statistics.Settings
	of    func(*phase.Run, settings) statistics.Settings // nil if a run has no such block
}

var blockTypes = []blockType{
	{"tokens", func() statistics.Settings { return new(tokens.Block) }, func(r *phase.Run, s settings) statistics.Settings {
		if r.Encoder == nil {
			return nil
		}
		return tokens.ForRun(r.Encoder, s.image(), r.Spec.Guide)
	}},
	// Only a direct classifier is fitted on these.
	{
		name:  "pooled",
		blank: func() statistics.Settings { return new(pooled.Settings) },
		of:    func(*phase.Run, settings) statistics.Settings { return nil },
	},
}

var fullDepth, compactDepth = texture.Depth{Levels: 3, Mapped: 2}, texture.Depth{Levels: 2}

// The last of so many parts of a pass follows the momentum alone, since a gradient would hardly move a pixel.
// Source: tools/guard.py finds no loss.
const coast = 12

// newSettings returns the settings of a guide of textures alone.
func newSettings(r *phase.Run, image [3]int, thumbnail [2]int) settings {
	s := settings{Image: image, Thumbnail: thumbnail, Depth: fullDepth, Classes: len(r.Classes), Steering: textures.SteeringFor(0), Coast: coast, warmup: warmup}
	if len(r.Attributes) > 0 {
		s.Attributes, s.Effects = r.Attributes, defaultEffects
	}
	return s
}

func blocksOf(r *phase.Run, s settings) (blocks []block) {
	for _, t := range blockTypes {
		if own := t.of(r, s); own != nil {
			blocks = append(blocks, block{t.name, own})
		}
	}
	return blocks
}

func (s settings) image() device.Shape {
	return device.Shape{C: s.Image[0], H: s.Image[1], W: s.Image[2]}
}

func (s settings) thumbnail() device.Shape {
	return device.Shape{C: s.Image[0], H: s.Thumbnail[0], W: s.Thumbnail[1]}
}

func (s settings) enlarges() bool { return s.image() != s.thumbnail() }

// gradients returns how many of a pass's steps compute a gradient.
func (s settings) gradients(p statistics.Pass) int {
	if s.Coast == 0 {
		return p.Steps
	}
	return p.Steps - (p.Steps+s.Coast/2)/s.Coast
}

func (s settings) valid() bool {
	const maxLevels, minCoast = 8, 3 // which leaves every pass a gradient
	i, t := s.image(), s.thumbnail()
	return (i.C == 1 || i.C == 3) && max(i.H, i.W) <= statistics.MaxSide && min(t.H, t.W, s.Classes, s.Levels) >= 1 && s.Levels <= maxLevels && t.H <= i.H && t.W <= i.W &&
		(s.Coast == 0 || s.Coast >= minCoast) && s.Steering.Valid() && !slices.ContainsFunc(s.Blocks, func(b block) bool { return !b.Settings.Valid() })
}

// kinds returns the textures, followed by the kind of statistics of each block.
func (s *settings) kinds() []statistics.Kind {
	kinds := []statistics.Kind{textures.New(s.image(), s.thumbnail(), s.Depth, &s.Steering)}
	for _, b := range s.Blocks {
		kinds = append(kinds, b.Settings.Kind(s.image()))
	}
	return kinds
}

// A release is what a guide's file holds.
type release struct {
	settings
	models []*model // one for each kind
}

func newRelease(s settings) *release {
	r := &release{settings: s}
	for _, k := range r.kinds() {
		r.models = append(r.models, newModel(k, s.Classes, s.Attributes))
	}
	return r
}

func (r *release) texture() *model { return r.models[0] }

// sumDim returns the length of the longest sum of any stage.
func (r *release) sumDim() (dim int) {
	for _, m := range r.models {
		dim = max(dim, m.classDim(), clipped.Dim(1, m.effectWidth))
	}
	return dim
}

func (r *release) tensors() (tensors []safetensors.Tensor) {
	for _, m := range r.models {
		tensors = append(tensors, m.tensors...)
	}
	return tensors
}
