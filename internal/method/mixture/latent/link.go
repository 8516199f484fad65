package latent

import (
	"cmp"
	_ "embed"
	"fmt"

	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/model/diffusion"
)

// File lies beside the adapter of a run whose images start from a mixture.
const File = "mixture.safetensors"

//go:embed mixture.py
var module []byte

// Format reads it.
var Format = sampler.Format{File: File, Open: open, Describe: describe}

// link starts images from the samples of a mixture.
type link struct {
	mixture *Mixture
	noise   float64 // added to a sample, in standard deviations of its component
}

func open(g *sampler.Generator, recipe *sampler.Recipe, content []byte) (sampler.Link, error) {
	if recipe.Mixture == nil {
		return nil, nil
	}
	m, err := Decode(content)
	if err != nil {
		return nil, fmt.Errorf("it %w", err)
	}
	codec := g.Base.Codec()
	if m.Classes != len(g.Classes) || m.shape() != cmp.Or(codec.Latent, codec.Image) {
		return nil, fmt.Errorf("it has %d classes of %v values, which do not fit the adapter and its base", m.Classes, m.Shape)
	}
	return link{m, recipe.Mixture.Noise}, nil
}

func describe(content []byte) (string, error) {
	m, err := Decode(content)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("a mixture of %s for each of %d classes", terminal.Count(m.Components, "Gaussian"), m.Classes), nil
}

func (l link) sample(r *diffusion.Request, random *draws.Draws) Start {
	return l.mixture.Sample(r.Class, random.Stream(r.Index, 0, draws.Mixture))
}

// Start gives a request a sample of the mixture, and the timestep whose noise is in proportion to
// the spread of its component: a smooth image keeps its faint texture, a varied one gets new edges.
func (l link) Start(c *sampler.Compiled, r *diffusion.Request, random *draws.Draws) {
	start := l.sample(r, random)
	r.Start, r.Guide = start.Values, start.Guide
	r.From = c.Timestep(l.noise, start.Spread)
}

func (l link) Export(g *sampler.Generator) sampler.Export {
	return sampler.Export{File: File, Module: module, Settings: map[string]any{"noise": l.noise, "end": g.Times.To}}
}

func (l link) Trace(c *sampler.Compiled, requests []diffusion.Request) []safetensors.Tensor {
	var values, edges, palettes, from []float32
	random := draws.New(c.Key)
	for _, r := range requests {
		start := l.sample(&r, random)
		values, from = append(values, start.Values...), append(from, float32(r.From))
		edges, palettes = append(edges, start.Edges...), append(palettes, start.Palette...)
	}
	n, shape := len(requests), l.mixture.Shape
	return []safetensors.Tensor{
		{Name: "start", Dims: []int{n, shape[0], shape[1], shape[2]}, Data: values},
		{Name: "start_edges", Dims: []int{n, len(edges) / n}, Data: edges},
		{Name: "start_palette", Dims: []int{n, shape[0], len(palettes) / n / shape[0]}, Data: palettes},
		{Name: "start_timestep", Dims: []int{n}, Data: from},
	}
}
