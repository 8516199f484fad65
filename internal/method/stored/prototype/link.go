package prototype

import (
	_ "embed"
	"fmt"

	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/model/diffusion"
)

//go:embed prototypes.py
var module []byte

// Format conditions each image on a prototype of its class.
var Format = sampler.Format{File: File, Open: open, Describe: describe}

func open(g *sampler.Generator, _ *sampler.Recipe, content []byte) (sampler.Link, error) {
	p, err := decode(content)
	if err != nil {
		return nil, err
	}
	if p.classes != len(g.Classes) || p.channels != g.Base.PrototypeChannels() || p.side != g.Base.Layout().Height {
		return nil, fmt.Errorf("it has prototypes of %d classes, %d channels and side %d, "+
			"which do not fit the adapter and its base", p.classes, p.channels, p.side)
	}
	return p, nil
}

func describe(content []byte) (string, error) {
	p, err := decode(content)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%s for each of %d classes", terminal.Count(p.clusters, "prototype"), p.classes), nil
}

// Condition implements sampler.Conditioner.
func (p *prototypes) Condition(_ *sampler.Compiled, r *diffusion.Request, random *draws.Draws) {
	u := random.Stream(r.Index, 0, draws.Prototype).Float64()
	r.Prototype = p.channel(r.Class, p.chooseCluster(r.Class, u))
}

// Export implements sampler.Exporter.
func (*prototypes) Export(*sampler.Generator) sampler.Export {
	return sampler.Export{File: File, Module: module}
}

// Trace implements sampler.Tracer.
func (p *prototypes) Trace(c *sampler.Compiled, requests []diffusion.Request) []safetensors.Tensor {
	grid := c.Base.Codec().Grid()
	t := safetensors.Tensor{Name: "prototype", Dims: []int{len(requests), p.channels, grid.H, grid.W}}
	for _, r := range requests {
		t.Data = append(t.Data, r.Prototype...)
	}
	return []safetensors.Tensor{t}
}
