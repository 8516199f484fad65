package mixture

import (
	_ "embed"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/attributes"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/internal/safetensors"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/draws"
	"github.com/dploda/dploda/pipeline/internal/method/mixture/pose"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/phase/effects"
	"github.com/dploda/dploda/pipeline/internal/sampler"
	"github.com/dploda/dploda/pipeline/results"
)

//go:embed mixture4.py
var module []byte

// A distribution is what a file decodes to.
type distribution struct {
	fmt.Stringer
	classes    int
	shape      device.Shape
	attributes attributes.Schema
	// start draws an image from -1 to 1, and the standard deviation of its pixels. ordinal counts those of its class.
	start func(class, ordinal int, row attributes.Row, random *draws.Stream) (image []float32, contrast float32)
	// targets, unless nil, draws the blocks that go with that image, given an equal stream.
	targets func(class, ordinal int, row attributes.Row, random *draws.Stream) sample
}

func (m *model) distribution() *distribution {
	start := func(class, ordinal int, row attributes.Row, random *draws.Stream) ([]float32, float32) {
		image := m.draw(class, ordinal, row, random)[thumbnailName]
		centred := slices.Clone(image)
		for plane := range slices.Chunk(centred, m.Shape[1]*m.Shape[2]) {
			pose.Centred(plane)
		}
		return image, linalg.Norm(centred) / linalg.Sqrt(float32(len(image)))
	}
	d := &distribution{m.spec, m.Classes, m.shape(), m.Attributes, start, nil}
	if len(m.blocks) > 1 {
		d.targets = m.draw
	}
	return d
}

// link starts images from the samples of a mixture.
type link struct {
	*distribution
	noise float64 // added to a sample, in multiples of its contrast
}

func (d *distribution) open(g *sampler.Generator, recipe *results.Recipe) (sampler.Link, error) {
	if recipe.Mixture == nil {
		return nil, nil
	}
	if d.classes != len(g.Classes) || d.shape != g.Base.Thumbnails().Codec().Image || !phase.DrawsPixels(g.Base) {
		return nil, fmt.Errorf("it has %d classes of %v values, which do not fit the adapter and its base", d.classes, d.shape)
	}
	return link{d, recipe.Mixture.Noise}, effects.Check(d.attributes, g)
}

func (l link) Start(c *sampler.Compiled, r *diffusion.Request, random *draws.Draws) {
	image, contrast := l.start(r.Class, c.Ordinal(int(r.Index)), c.Attributes(int(r.Index)), random.Stream(r.Index, 0, draws.Mixture))
	r.Start, r.From = image, c.Timestep(l.noise, float64(contrast))
}

// Layout repeats the draw of Start.
func (l link) Layout(g *sampler.Generator, index int) []float32 {
	image, _ := l.start(g.Class(index), g.Ordinal(index), g.Attributes(index), draws.New(g.Key).Stream(uint64(index), 0, draws.Mixture))
	return image
}

// Target repeats the draw of Start.
func (l link) Target(c *sampler.Compiled, r *diffusion.Request, random *draws.Draws) map[string][]float32 {
	if l.targets == nil {
		return nil
	}
	return l.targets(r.Class, c.Ordinal(int(r.Index)), c.Attributes(int(r.Index)), random.Stream(r.Index, 0, draws.Mixture))
}

func (l link) Export(g *sampler.Generator) sampler.Export {
	settings := map[string]any{"noise": l.noise, "refine_noise": g.Settings.RefineNoise, "end": g.Times.To, "shape": []int{l.shape.C, l.shape.H, l.shape.W}}
	return sampler.Export{File: file, Module: module, RunSteps: true, Settings: settings}
}

func (l link) Trace(_ *sampler.Compiled, requests []diffusion.Request) []safetensors.Tensor {
	var values, from []float32
	for _, r := range requests {
		values, from = append(values, r.Start...), append(from, float32(r.From))
	}
	return []safetensors.Tensor{
		{Name: "start", Dims: []int{len(requests), l.shape.C, l.shape.H, l.shape.W}, Data: values},
		{Name: "start_timestep", Dims: []int{len(requests)}, Data: from},
	}
}
