package sampling

import (
	"github.com/dploda/dploda/model/draws"
	"github.com/dploda/dploda/pipeline/results"
)

// origin is the public image that image i is, and how often it came before; false where i is
// distilled or drawn. A class goes through its chosen images again and again.
func (g *Generator) origin(i int) (id, repeat int, ok bool) {
	if g.Teaching == nil {
		return 0, 0, false
	}
	chosen := g.Teaching.chosen[g.Class(i)]
	n := g.before(i) - g.distilled(g.Class(i))
	if len(chosen) == 0 || n < 0 {
		return 0, 0, false
	}
	return chosen[n%len(chosen)], n / len(chosen), true
}

// before is the number of images of its class that precede image i.
func (g *Generator) before(i int) (n int) {
	if g.Turn == nil {
		return i / len(g.Classes)
	}
	for place, class := range g.Turn {
		if class == g.Class(i) {
			n += (i - place + len(g.Turn) - 1) / len(g.Turn)
		}
	}
	return n
}

// publicImage is image i, or nil where it is no public one. Every other repeat is mirrored, and
// later ones are moved by up to a tenth of a side: by whole pixels, which keeps them sharp.
func (g *Generator) publicImage(i int) []uint8 {
	id, repeat, ok := g.origin(i)
	if !ok {
		return nil
	}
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
func (g *Generator) Credit(n int) *results.PublicImages {
	var p results.PublicImages
	for i := range n {
		_, repeat, ok := g.origin(i)
		if !ok {
			continue
		}
		if p.Images++; repeat == 0 {
			p.Unchanged++
		}
		if first := g.distilled(g.Class(i)); g.before(i) == first {
			p.Classes, p.After = append(p.Classes, g.Classes[g.Class(i)]), max(p.After, first)
		}
	}
	if p.Images == 0 {
		return nil
	}
	p.Source, p.Licence = g.Base.Public.Source, g.Base.Public.Licence
	return &p
}
