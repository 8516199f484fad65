// Package sampling draws images from a fine-tuned model, and writes the model in other
// formats. It needs what a run hands out and the base: no run, and nothing private.
package sampling

import (
	"context"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/pretrained"
)

// AdapterFile is the adapter's name in share/.
const AdapterFile = sampler.AdapterFile

// MixtureFile is the mixture's name in share/.
const MixtureFile = "mixture.safetensors"

// A Generator samples images from a model that [Open] has read. Its fields may be changed between calls.
type Generator struct {
	Base    *pretrained.Base
	Adapter *adapter.Adapter
	Classes []string
	Turn    []int // the classes of the images, in turn

	Settings config.Sample // the number of images aside
	Key      draws.Key     // an image is a function of it, its index and the model
	Threads  int
	Device   device.Device

	opened *sampler.Generator // has the model's links
}

// sampler returns a generator with the fields as they are now.
func (g *Generator) sampler() *sampler.Generator {
	return &sampler.Generator{
		Base: g.Base, Adapter: g.Adapter, Encoder: g.opened.Encoder, Chain: g.opened.Chain, Times: g.opened.Times,
		Classes: g.Classes, Turn: g.Turn, Settings: g.Settings, Key: g.Key, Threads: g.Threads, Device: g.Device,
	}
}

// Sample returns n images, of the classes in turn.
func (g *Generator) Sample(ctx context.Context, n int) (*dataset.Memory, error) {
	return g.sampler().Sample(ctx, n)
}

// Labels returns the labels of image i by their columns, in a run with several; else nil.
func (g *Generator) Labels(i int) map[string]string {
	s := g.sampler()
	m := s.Metadata()
	if m == nil {
		return nil
	}
	labels := map[string]string{}
	row := m.Row(i)
	for _, column := range m.Columns() {
		labels[column] = m.Cell(column, s.Class(i), row)
	}
	return labels
}

// Annotation returns the mask and the boxes of image i, and the names of their kinds: nil in a run without regions.
func (g *Generator) Annotation(i int) (_ regions.Annotation, kinds []string) {
	if r := g.sampler().Regions(); r != nil {
		return r.Annotation(i), r.Kinds
	}
	return regions.Annotation{}, nil
}
