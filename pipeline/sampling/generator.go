// Package sampling draws images from a fine-tuned model, and writes the model in other
// formats. It needs what a run hands out and the base: no run, and nothing private.
package sampling

import (
	"cmp"
	"context"
	"iter"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/regions"
	"github.com/dploda/dploda/internal/runplan"
	"github.com/dploda/dploda/internal/sampler"
	"github.com/dploda/dploda/internal/stored/prototype" //lint:ignore SA1019 released configs need it
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/results"
)

// AdapterFile is the adapter's name in share/.
const AdapterFile = sampler.AdapterFile

// Generator samples images from a base with what a run has put on it.
type Generator struct {
	Base     *pretrained.Base
	Adapter  *adapter.Adapter   // nil: the base under its own public classes
	Centers  *prototype.Centers // nil: no prototypes
	Teaching *Teaching          // nil: no soft labels, and no public images
	Times    diffusion.Range    // where the adapters are on
	Classes  []string
	Turn     []int // the classes of the images, in turn; nil: all classes

	Settings config.Sample // the number of images aside
	Key      draws.Key     // an image is a function of it, its index and the model
	Threads  int
	Device   device.Device

	links   map[string]sampler.Link // that have no field above, by their files
	encoder *vit.Model
}

// internal is the generator as its fields are now.
func (g *Generator) internal() *sampler.Generator {
	s := &sampler.Generator{
		Base: g.Base, Adapter: g.Adapter, Encoder: g.encoder, Times: g.Times, Classes: g.Classes, Turn: g.Turn,
		Settings: g.Settings, Key: g.Key, Threads: g.Threads, Device: g.Device,
	}
	for _, f := range runplan.Formats() {
		if link := g.link(f.File); link != nil {
			s.Chain = append(s.Chain, link)
		}
	}
	return s
}

// Attach gives a generator what the other phases of its run released. files are by their names in
// share/, and the recipe says how they are used; what is not among them stays as it is.
func (g *Generator) Attach(recipe *results.Recipe, files map[string][]byte) error {
	for _, f := range runplan.Formats() {
		s := g.internal()
		before := len(s.Chain)
		if err := s.Attach([]sampler.Format{f}, recipe, files); err != nil {
			return err
		}
		if len(s.Chain) > before {
			g.setLink(f.File, s.Chain[before], files[f.File])
		}
	}
	return nil
}

// Sample returns n images, of the classes in turn.
func (g *Generator) Sample(ctx context.Context, n int) (*dataset.Memory, error) {
	return g.internal().Sample(ctx, n)
}

// Class is that of image i.
func (g *Generator) Class(i int) int { return g.internal().Class(i) }

// Labels are those of image i by their columns, in a run with several; else nil.
func (g *Generator) Labels(i int) map[string]string {
	m := g.internal().Metadata()
	if m == nil {
		return nil
	}
	labels, class, row := map[string]string{}, g.Class(i), m.Row(i)
	for _, column := range m.Columns() {
		labels[column] = m.Cell(column, class, row)
	}
	return labels
}

// Annotation is the mask and the boxes of image i, with the names of their kinds. Those are nil in a run without regions.
func (g *Generator) Annotation(i int) (_ regions.Annotation, kinds []string) {
	if r := g.internal().Regions(); r != nil {
		return r.Annotation(i), r.Kinds
	}
	return regions.Annotation{}, nil
}

// Origins says where each of the first n images comes from; it is nil if the network draws them all.
func (g *Generator) Origins(n int) func(i int) string { return g.internal().Origins(n) }

// Credit says which of the first n images are public ones; nil if none is.
func (g *Generator) Credit(n int) *results.PublicImages { return g.internal().Credit(n) }

// LabelSize is the number of probabilities that an image has: none without soft labels.
func (g *Generator) LabelSize() int { return g.internal().LabelSize() }

// Balance corrects the soft labels of a whole set, in place.
func (g *Generator) Balance(soft []float32) { g.internal().Balance(soft) }

// Drawer is a generator whose network is compiled.
type Drawer struct {
	*Generator
	Sampler  *diffusion.Sampler
	Denoiser *diffusion.Denoiser
	compiled *sampler.Compiled
}

// Compile compiles the networks for the generator's device.
func (g *Generator) Compile() (*Drawer, error) {
	c, err := g.internal().Compile()
	if err != nil {
		return nil, err
	}
	return &Drawer{g, c.Sampler, c.Denoiser, c}, nil
}

// current is the compiled generator as the drawer's fields are now.
func (d *Drawer) current() *sampler.Compiled {
	c := *cmp.Or(d.compiled, new(sampler.Compiled))
	c.Generator, c.Sampler, c.Denoiser = d.internal(), d.Sampler, d.Denoiser
	return &c
}

// Draw samples the images of the given indices and hands each to out, as bytes
// in CHW order: in any order, but never two at once; out must copy what it
// keeps. Its first error ends the work.
func (d *Drawer) Draw(ctx context.Context, indices iter.Seq[int], out func(index int, image []uint8) error) error {
	return d.current().Draw(ctx, indices, out)
}

// Label returns the soft labels, one after another, of the images from index first on, whose
// pixels are given. Those of a whole set are then to be given to Balance.
func (d *Drawer) Label(ctx context.Context, first int, pixels []uint8) (labels []float32, err error) {
	return d.current().Label(ctx, first, pixels)
}

// UpTo yields 0 to n-1.
func UpTo(n int) iter.Seq[int] { return sampler.Range(0, n) }

// Key gives each run its own images, and with a seed others of the same
// model. It is no secret: what it is applied to was released.
func Key(runID [16]byte, seed *uint64) draws.Key { return sampler.Key(runID, seed) }
