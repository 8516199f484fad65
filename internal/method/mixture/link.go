package mixture

import (
	_ "embed"
	"fmt"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/effects"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/model/diffusion"
)

//go:embed pixel_mixture.py
var module []byte

// A Source is what sampling needs of a mixture's file.
type Source struct {
	Description string
	Shape       [3]int
	Classes     int
	Attributes  attributes.Schema
	// Image draws an initial image from -1 to 1, and the standard deviation of its pixels. ordinal counts those of its class.
	Image func(class, ordinal int, row attributes.Row, random *draws.Stream) (image []float32, contrast float32)
	// Targets, unless nil, draws the blocks that go with that image, given an equal stream.
	Targets func(class, ordinal int, row attributes.Row, random *draws.Stream) map[string][]float32
	// Painter, unless nil, changes images of the shape Painted.
	Painter sampler.Painter
	Painted [3]int
}

func read(content []byte) (Source, error) {
	m, err := decode(content)
	if err != nil {
		return Source{}, err
	}
	s := Source{Description: m.String(), Shape: m.Shape, Classes: m.Classes, Attributes: m.Attributes, Image: m.start}
	if len(m.blocks) > 1 {
		s.Targets = m.draw
	}
	if m.hasBlobs() {
		s.Painter, s.Painted = m, m.Blobs
	}
	return s, nil
}

// FormatOf returns the format of the files that read decodes.
func FormatOf(read func(content []byte) (Source, error)) *sampler.Format {
	return &sampler.Format{
		File: File,
		Open: func(g *sampler.Generator, recipe *sampler.Recipe, content []byte) (sampler.Link, error) {
			s, err := read(content)
			if err != nil || recipe.Mixture == nil {
				return nil, err
			}
			if s.Classes != len(g.Classes) || s.Shape != g.Base.Thumbnails().Traits.Image || !phase.DrawsPixels(g.Base) || s.Painter != nil && s.Painted != g.Base.Traits.Image {
				return nil, fmt.Errorf("it has %d classes of %v values, which do not fit the adapter and its base", s.Classes, s.Shape)
			}
			return link{s, recipe.Mixture.Noise}, effects.Check(s.Attributes, g)
		},
		Describe: func(content []byte) (string, error) {
			s, err := read(content)
			return s.Description, err
		},
	}
}

// link takes the initial images from a mixture.
type link struct {
	Source
	noise float64 // added to a sample, in multiples of its contrast
}

func (l link) Start(c *sampler.Compiled, r *diffusion.Request, random *draws.Draws) {
	image, contrast := l.Image(r.Class, c.Ordinal(int(r.Index)), c.Attributes(int(r.Index)), random.Stream(r.Index, 0, draws.Mixture))
	r.Start, r.From = image, c.Timestep(l.noise, float64(contrast))
}

// Layout implements sampler.Layouter. It draws the same image as Start.
func (l link) Layout(g *sampler.Generator, index int) []float32 {
	image, _ := l.Image(g.Class(index), g.Ordinal(index), g.Attributes(index), draws.New(g.Key).Stream(uint64(index), 0, draws.Mixture))
	return image
}

// Target implements sampler.Targeter. It draws the same sample as Start.
func (l link) Target(c *sampler.Compiled, r *diffusion.Request, random *draws.Draws) map[string][]float32 {
	if l.Targets == nil {
		return nil
	}
	return l.Targets(r.Class, c.Ordinal(int(r.Index)), c.Attributes(int(r.Index)), random.Stream(r.Index, 0, draws.Mixture))
}

// Paints implements sampler.Painter.
func (l link) Paints(class int) bool { return l.Painter != nil && l.Painter.Paints(class) }

// Paint implements sampler.Painter.
func (l link) Paint(c sampler.Cohort) {
	if l.Painter != nil {
		l.Painter.Paint(c)
	}
}

func (l link) Export(g *sampler.Generator) sampler.Export {
	settings := map[string]any{"noise": l.noise, "refine_noise": g.Settings.RefineNoise, "end": g.Times.To, "shape": l.Shape[:]}
	if l.Painter != nil {
		settings["painted"] = l.Painted[1:]
	}
	return sampler.Export{File: File, Module: module, RunSteps: true, Settings: settings}
}

func (l link) Trace(_ *sampler.Compiled, requests []diffusion.Request) []safetensors.Tensor {
	var values, from []float32
	for _, r := range requests {
		values, from = append(values, r.Start...), append(from, float32(r.From))
	}
	return []safetensors.Tensor{
		{Name: "start", Dims: append([]int{len(requests)}, l.Shape[:]...), Data: values},
		{Name: "start_timestep", Dims: []int{len(requests)}, Data: from},
	}
}
