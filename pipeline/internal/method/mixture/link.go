package mixture

import (
	_ "embed"
	"fmt"

	"github.com/dploda/dploda/internal/safetensors"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/draws"
	"github.com/dploda/dploda/pipeline/internal/method/mixture/format3"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/sampler"
	"github.com/dploda/dploda/pipeline/results"
)

//go:embed mixture4.py
var module []byte

var format = sampler.Format{File: file, Open: open, Describe: describe}

// link starts images from the samples of a mixture.
type link struct {
	*model
	noise float64 // added to a sample, in multiples of its contrast
}

func open(g *sampler.Generator, recipe *results.Recipe, content []byte) (sampler.Link, error) {
	if !container.Holds(content) {
		return format3.Format.Open(g, recipe, content)
	}
	m, err := decode(content)
	if err != nil || recipe.Mixture == nil {
		return nil, err
	}
	if m.Classes != len(g.Classes) || m.shape() != g.Base.Thumbnails().Codec().Image || !phase.DrawsPixels(g.Base) {
		return nil, fmt.Errorf("it has %d classes of %v values, which do not fit the adapter and its base", m.Classes, m.spec.Shape)
	}
	return link{m, recipe.Mixture.Noise}, nil
}

func describe(content []byte) (string, error) {
	if !container.Holds(content) {
		return format3.Format.Describe(content)
	}
	m, err := decode(content)
	if err != nil {
		return "", err
	}
	return m.spec.String(), nil
}

func (l link) Start(c *sampler.Compiled, r *diffusion.Request, random *draws.Draws) {
	image, contrast := l.sample(r.Class, random.Stream(r.Index, 0, draws.Mixture))
	r.Start, r.From = image, c.Timestep(l.noise, float64(contrast))
}

func (l link) Export(g *sampler.Generator) sampler.Export {
	settings := map[string]any{"noise": l.noise, "refine_noise": g.Settings.RefineNoise, "end": g.Times.To, "shape": l.spec.Shape}
	return sampler.Export{File: file, Module: module, RunSteps: true, Settings: settings}
}

func (l link) Trace(_ *sampler.Compiled, requests []diffusion.Request) []safetensors.Tensor {
	var values, from []float32
	for _, r := range requests {
		values, from = append(values, r.Start...), append(from, float32(r.From))
	}
	return []safetensors.Tensor{
		{Name: "start", Dims: []int{len(requests), l.C, l.H, l.W}, Data: values},
		{Name: "start_timestep", Dims: []int{len(requests)}, Data: from},
	}
}
