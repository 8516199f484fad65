package teacher

import (
	"cmp"
	"context"
	"math"

	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/sampler"
)

// Origin implements sampler.Supplier.
func (*Link) Origin() string { return sampler.OriginPublic }

// Quota implements sampler.Supplier: a class cycles through its chosen images.
func (l *Link) Quota(class int) int {
	if l.Chosen == nil || len(l.Chosen[class]) == 0 {
		return 0
	}
	return math.MaxInt
}

// Renderer implements sampler.Supplier.
func (l *Link) Renderer(*sampler.Generator) (sampler.Renderer, error) {
	return sampler.Renderer{Batch: 1, Render: func(ctx context.Context, c *sampler.Compiled, indices []int, out sampler.Sink) error {
		return cmp.Or(ctx.Err(), out(indices[0], l.publicImage(c.Generator, indices[0])))
	}}, nil
}

// source is the public image that image i is, and how often it came before; false where it is none.
func (l *Link) source(g *sampler.Generator, i int) (id, repeat int, ok bool) {
	s, n := g.Supplier(i)
	if s == nil || s.Origin() != l.Origin() {
		return 0, 0, false
	}
	chosen := l.Chosen[g.Class(i)]
	return chosen[n%len(chosen)], n / len(chosen), true
}

// publicImage is image i. Every other repeat is mirrored, and
// later ones are moved by up to a tenth of a side: by whole pixels, which keeps them sharp.
func (l *Link) publicImage(g *sampler.Generator, i int) []uint8 {
	id, repeat, _ := l.source(g, i)
	source, shape := g.Base.Public.Image(id), g.Base.Codec().Image
	var dx, dy int
	if repeat >= 2 {
		s := draws.New(g.Key).Stream(uint64(i), 0, draws.Augment)
		reach := (min(shape.H, shape.W) + 5) / 10
		for reach > 0 && dx == 0 && dy == 0 {
			dx, dy = s.Intn(2*reach+1)-reach, s.Intn(2*reach+1)-reach
		}
	}
	image := make([]uint8, len(source))
	for at := range image {
		c, y, x := at/shape.W/shape.H, at/shape.W%shape.H, at%shape.W
		if repeat%2 == 1 {
			x = shape.W - 1 - x
		}
		image[at] = source[(c*shape.H+reflected(y+dy, shape.H))*shape.W+reflected(x+dx, shape.W)]
	}
	return image
}

// reflected folds a place beyond a border back into a side.
func reflected(at, side int) int { return min(max(at, -at), 2*(side-1)-at) }

// Credit says which of the first n images are public ones; nil if none is.
func (l *Link) Credit(g *sampler.Generator, n int) *sampler.PublicImages {
	var p sampler.PublicImages
	for i := range n {
		_, repeat, ok := l.source(g, i)
		if !ok {
			continue
		}
		if p.Images++; repeat == 0 {
			p.Unchanged++
		}
		if _, earlier := g.Supplier(i); earlier == 0 {
			p.Classes, p.After = append(p.Classes, g.Classes[g.Class(i)]), max(p.After, g.Ordinal(i))
		}
	}
	if p.Images == 0 {
		return nil
	}
	p.Source, p.Licence = g.Base.Public.Source, g.Base.Public.Licence
	return &p
}
