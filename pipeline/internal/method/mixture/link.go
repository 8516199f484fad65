package mixture

import (
	_ "embed"
	"fmt"

	"github.com/dploda/dploda/internal/attributes"
	"github.com/dploda/dploda/internal/safetensors"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/draws"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/phase/effects"
	"github.com/dploda/dploda/pipeline/internal/sampler"
	"github.com/dploda/dploda/pipeline/results"
)

//go:embed mixture4.py
var module []byte

var format = sampler.Format{File: file, Open: open, Describe: describe}

// link starts images from the samples of a mixture.
type link struct {
	spec
	// start draws an image from -1 to 1, and the standard deviation of its pixels. ordinal counts those of its class.
	start func(class, ordinal int, row attributes.Row, random *draws.Stream) (image []float32, contrast float32)
	// targets, unless nil, draws the blocks that go with that image, given an equal stream.
	targets func(class, ordinal int, row attributes.Row, random *draws.Stream) sample
	noise   float64 // added to a sample, in multiples of its contrast
}

func open(g *sampler.Generator, recipe *results.Recipe, content []byte) (sampler.Link, error) {
	if !container.Holds(content) {
		return openEarlier(g, recipe, content)
	}
	m, err := decode(content)
	if err != nil {
		return nil, err
	}
	l := link{spec: m.spec, start: m.start}
	if len(m.blocks) > 1 {
		l.targets = m.draw
	}
	return l.attach(g, recipe)
}

func describe(content []byte) (string, error) {
	if !container.Holds(content) {
		return describeEarlier(content)
	}
	m, err := decode(content)
	if err != nil {
		return "", err
	}
	return m.String(), nil
}

func (l link) attach(g *sampler.Generator, recipe *results.Recipe) (sampler.Link, error) {
	if recipe.Mixture == nil {
		return nil, nil
	}
	if l.Classes != len(g.Classes) || l.shape() != g.Base.Thumbnails().Codec().Image || !phase.DrawsPixels(g.Base) {
		return nil, fmt.Errorf("it has %d classes of %v values, which do not fit the adapter and its base", l.Classes, l.shape())
	}
	l.noise = recipe.Mixture.Noise
	return l, effects.Check(l.Attributes, g)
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
	settings := map[string]any{"noise": l.noise, "refine_noise": g.Settings.RefineNoise, "end": g.Times.To, "shape": l.Shape[:]}
	return sampler.Export{File: file, Module: module, RunSteps: true, Settings: settings}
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
