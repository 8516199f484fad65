package distill

import (
	"context"
	"fmt"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/nn/encoder"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/model/pretrained"
)

// File lies beside the adapter of a run that distils images.
const File = "clusters.safetensors"

// mostSteps is the limit that configs had for distill.steps.
const mostSteps = 1000

// Format supplies the distilled images.
var Format = sampler.Format{File: File, Describe: describe, Open: func(g *sampler.Generator, recipe *sampler.Recipe, content []byte) (sampler.Link, error) {
	source, ok := sampler.First[featureSource](g)
	if !ok || recipe.Teacher == nil {
		return nil, nil
	}
	if d := recipe.Teacher.Distilling; d.PerClass < 1 || d.Steps < 1 || d.Steps > mostSteps {
		return nil, fmt.Errorf("the adapter distils %d images of each class from it in %d steps, which cannot be", d.PerClass, d.Steps)
	}
	return open(recipe.Teacher.Distilling, content, len(g.Classes), source.FeatureEncoder(), g.Base)
}}

// featureSource is the earlier link whose features are clustered.
type featureSource interface{ FeatureEncoder() *encoder.Encoder }

// Link distils the first images of each class from its cluster means.
type Link struct {
	Settings sampler.Distilling
	Encoder  *encoder.Encoder
	Motifs   [][]Motif // by class
}

// open checks the clusters' file against a number of classes, an encoder and a base.
func open(settings sampler.Distilling, content []byte, classes int, e *encoder.Encoder, base *pretrained.Base) (*Link, error) {
	c, err := Parse(content)
	if err != nil {
		return nil, err
	}
	if c.Classes != classes || c.Dimensions != e.Dimensions() || c.Channels != base.Traits.Image[0] {
		return nil, fmt.Errorf("its %d classes, %d features and %d channels are not those of the teacher and the base", c.Classes, c.Dimensions, c.Channels)
	}
	return &Link{settings, e, c.Motifs()}, nil
}

func describe(content []byte) (string, error) {
	c, err := Parse(content)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%s for each of %d classes", terminal.Count(c.PerClass, "cluster"), c.Classes), nil
}

// Origin implements sampler.Supplier.
func (*Link) Origin() string { return sampler.OriginDistilled }

// Quota implements sampler.Supplier.
func (l *Link) Quota(class int) int {
	if len(l.Motifs[class]) == 0 {
		return 0
	}
	return l.Settings.PerClass
}

// Renderer implements sampler.Supplier. A class cycles through its motifs.
func (l *Link) Renderer(g *sampler.Generator) (sampler.Renderer, error) {
	p, err := NewPainter(g.Device, max(1, g.Threads), l.Encoder, g.Base.Codec().Image)
	if err != nil {
		return sampler.Renderer{}, err
	}
	p.Steps, p.Key = l.Settings.Steps, g.Key
	return sampler.Renderer{Batch: p.AtOnce(), Render: func(ctx context.Context, c *sampler.Compiled, indices []int, out sampler.Sink) error {
		requests := make([]Request, len(indices))
		for at, i := range indices {
			motifs := l.Motifs[c.Class(i)]
			_, n := c.Supplier(i)
			requests[at] = Request{Index: uint64(i), Motif: motifs[n%len(motifs)], Varied: n >= len(motifs)}
		}
		images, err := p.Paint(ctx, requests)
		for at := 0; at < len(images) && err == nil; at++ {
			err = out(indices[at], images[at])
		}
		return err
	}}, nil
}

// Export implements sampler.Exporter.
func (*Link) Export(*sampler.Generator) sampler.Export {
	return sampler.Export{Card: "This model does not make the run's distilled images; `dploda sample` does."}
}
