package sampling

import (
	"context"
	"errors"
	"fmt"

	"github.com/dploda/dploda/model/distill"
	"github.com/dploda/dploda/model/pretrained"
)

// ClustersFile lies beside the teacher of a run that distils images.
const ClustersFile = "clusters.safetensors"

// SetClusters holds the file of the clusters against the recipe's part on distilling, which there
// must be, and the base.
func (t *Teaching) SetClusters(file []byte, base *pretrained.Base) error {
	if sha256Hex(file) != t.Distilling.Hash {
		return errors.New("it is damaged, or another run's")
	}
	c, err := distill.Parse(file)
	if err != nil {
		return err
	}
	if c.Classes != t.Teacher.Classes() || c.Dimensions != t.Teacher.Dimensions() || c.Channels != base.Traits.Image[0] {
		return fmt.Errorf("its %d classes, %d features and %d channels are not those of the teacher and the base", c.Classes, c.Dimensions, c.Channels)
	}
	t.Clusters, t.Motifs = file, c.Motifs()
	return nil
}

// distilled is how many images of a class are distilled: its first ones.
func (g *Generator) distilled(class int) int {
	if t := g.Teaching; t != nil && t.Motifs != nil && len(t.Motifs[class]) > 0 {
		return t.Distilling.PerClass
	}
	return 0
}

// IsDistilled reports that image i is one of those.
func (g *Generator) IsDistilled(i int) bool { return g.before(i) < g.distilled(g.Class(i)) }

// CountDistilled is how many of the first n images are.
func (g *Generator) CountDistilled(n int) (count int) {
	if g.Teaching == nil || g.Teaching.Motifs == nil {
		return 0
	}
	for i := range n {
		if g.IsDistilled(i) {
			count++
		}
	}
	return count
}

// paintWindow distils images. A class goes through its motifs again and again.
func (d *Drawer) paintWindow(ctx context.Context, indices []int, out func(index int, image []uint8) error) error {
	requests := make([]distill.Request, len(indices))
	for at, i := range indices {
		motifs, n := d.Teaching.Motifs[d.Class(i)], d.before(i)
		requests[at] = distill.Request{Index: uint64(i), Motif: motifs[n%len(motifs)], Varied: n >= len(motifs)}
	}
	images, err := d.painter.Paint(ctx, requests)
	for at := 0; at < len(images) && err == nil; at++ {
		err = out(indices[at], images[at])
	}
	return err
}

// newPainter is nil where no image is distilled.
func (g *Generator) newPainter() (*distill.Painter, error) {
	t := g.Teaching
	if t == nil || t.Motifs == nil {
		return nil, nil
	}
	p, err := distill.NewPainter(g.Device, max(1, g.Threads), t.Encoder, g.Base.Codec().Image)
	if err != nil {
		return nil, err
	}
	p.Steps, p.Key = t.Distilling.Steps, g.Key
	return p, nil
}
