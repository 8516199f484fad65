package mixture

import (
	_ "embed"
	"fmt"

	"github.com/dploda/dploda/internal/attributes"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/safetensors"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/draws"
	"github.com/dploda/dploda/pipeline/internal/method/mixture/format3"
	"github.com/dploda/dploda/pipeline/internal/method/mixture/joint"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/phase/effects"
	"github.com/dploda/dploda/pipeline/internal/sampler"
	"github.com/dploda/dploda/pipeline/internal/statistics/tokenmap"
	"github.com/dploda/dploda/pipeline/results"
)

//go:embed mixture4.py
var module []byte

var format = sampler.Format{File: file, Open: open, Describe: describe}

// A distribution is a mixture of format 4 or 5.
type distribution interface {
	fmt.Stringer
	Dims() (classes int, image device.Shape)
	// Start draws an image from -1 to 1. ordinal counts those of its class.
	Start(class, ordinal int, row attributes.Row, random *draws.Stream) (image []float32, contrast float32)
}

func (m *model) Dims() (int, device.Shape) { return m.Classes, m.shape() }

func (m *model) Start(class, _ int, _ attributes.Row, random *draws.Stream) ([]float32, float32) {
	return m.sample(class, random)
}

// link starts images from the samples of a mixture.
type link struct {
	distribution
	shape device.Shape
	noise float64 // added to a sample, in multiples of its contrast
}

// jointLink implements sampler.Targeter too.
type jointLink struct {
	link
	model *joint.Model
}

func isFormat3(content []byte) bool {
	return !container.Holds(content) && !joint.Container.Holds(content)
}

func read(content []byte) (distribution, error) {
	if container.Holds(content) {
		return decode(content)
	}
	return joint.Decode(content)
}

func open(g *sampler.Generator, recipe *results.Recipe, content []byte) (sampler.Link, error) {
	if isFormat3(content) {
		return format3.Format.Open(g, recipe, content)
	}
	d, err := read(content)
	if err != nil || recipe.Mixture == nil {
		return nil, err
	}
	classes, shape := d.Dims()
	if classes != len(g.Classes) || shape != g.Base.Thumbnails().Codec().Image || !phase.DrawsPixels(g.Base) {
		return nil, fmt.Errorf("it has %d classes of %v values, which do not fit the adapter and its base", classes, shape)
	}
	l := link{d, shape, recipe.Mixture.Noise}
	switch m, ok := d.(*joint.Model); {
	case !ok:
		return l, nil
	case m.HasTargets():
		return jointLink{l, m}, effects.Check(m.Attributes, g)
	default:
		return l, effects.Check(m.Attributes, g)
	}
}

func describe(content []byte) (string, error) {
	if isFormat3(content) {
		return format3.Format.Describe(content)
	}
	d, err := read(content)
	if err != nil {
		return "", err
	}
	return d.String(), nil
}

func (l link) Start(c *sampler.Compiled, r *diffusion.Request, random *draws.Draws) {
	image, contrast := l.distribution.Start(r.Class, c.Ordinal(int(r.Index)), c.Attributes(int(r.Index)), random.Stream(r.Index, 0, draws.Mixture))
	r.Start, r.From = image, c.Timestep(l.noise, float64(contrast))
}

// Target repeats the draw of Start.
func (l jointLink) Target(c *sampler.Compiled, r *diffusion.Request, random *draws.Draws) map[string][]float32 {
	return map[string][]float32{tokenmap.Name: l.model.Target(r.Class, c.Ordinal(int(r.Index)), c.Attributes(int(r.Index)), random.Stream(r.Index, 0, draws.Mixture))}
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
