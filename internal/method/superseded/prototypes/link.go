package prototypes

import (
	_ "embed"
	"fmt"

	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/safetensors"
	"github.com/dploda/dploda/internal/sampler"
	"github.com/dploda/dploda/internal/stored/compat"
	"github.com/dploda/dploda/internal/stored/prototype"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/pipeline/results"
)

//go:embed prototypes.py
var module []byte

var format = sampler.Format{File: File, Open: open, Describe: describe}

// Link conditions each image on a prototype of its class.
type Link struct{ Centers *prototype.Centers }

func open(g *sampler.Generator, _ *results.Recipe, content []byte) (sampler.Link, error) {
	c, err := Decode(content)
	if err != nil {
		return nil, fmt.Errorf("it %w", err)
	}
	if s := c.Spec; s.Classes != len(g.Classes) || s.Channels != g.Base.PrototypeChannels() || s.Side != g.Base.Config.SampleHeight {
		return nil, fmt.Errorf("it has prototypes of %d classes, %d channels and side %d, which do not fit the adapter and its base", s.Classes, s.Channels, s.Side)
	}
	return Link{c}, nil
}

func describe(content []byte) (string, error) {
	c, err := Decode(content)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%s for each of %d classes", terminal.Count(c.Spec.Clusters, "prototype"), c.Spec.Classes), nil
}

// Fields implements compat.Fielder.
func (l Link) Fields() compat.Fields { return compat.Fields{Centers: l.Centers} }

// Condition implements sampler.Conditioner.
func (l Link) Condition(_ *sampler.Compiled, r *diffusion.Request, random *draws.Draws) {
	k := chooseCluster(l.Centers, r.Class, random.Stream(r.Index, 0, draws.Prototype).Float64())
	r.Prototype = make([]float32, l.Centers.Spec.Pixels())
	prototype.Channel(r.Prototype, l.Centers.Center(r.Class, k))
}

// Export implements sampler.Exporter.
func (Link) Export(*sampler.Generator) sampler.Export {
	return sampler.Export{File: File, Module: module}
}

// Trace implements sampler.Tracer.
func (l Link) Trace(c *sampler.Compiled, requests []diffusion.Request) []safetensors.Tensor {
	grid := c.Base.Codec().Grid()
	t := safetensors.Tensor{Name: "prototype", Dims: []int{len(requests), l.Centers.Spec.Channels, grid.H, grid.W}}
	for _, r := range requests {
		t.Data = append(t.Data, r.Prototype...)
	}
	return []safetensors.Tensor{t}
}

// chooseCluster maps a uniform number to a cluster of the class by weight.
func chooseCluster(c *prototype.Centers, class int, u float64) int {
	k := 0
	for ; k < c.Spec.Clusters-1; k++ {
		if u -= float64(c.Weights[class*c.Spec.Clusters+k]); u < 0 {
			break
		}
	}
	return k
}
