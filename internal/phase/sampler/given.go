package sampler

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/model/diffusion"
)

// SteerGiven puts given images of the full size through the final steering passes of a drawn image, and returns their
// pixels. The images must be whole cohorts, one after another. They get no targets, labels or regions, which only drawn
// images have.
func (g *Generator) SteerGiven(ctx context.Context, given dataset.Dataset) ([]uint8, error) {
	steerer, _ := First[Steerer](g)
	alone := &Generator{Base: g.Base, Encoder: g.Encoder, Classes: g.Classes, Device: g.Device, Chain: []Link{steerer}}
	steering, err := alone.compileSteering()
	if err != nil {
		return nil, err
	}
	defer steering.Close()
	image, size := g.Base.Codec().Image, steerer.CohortSize()
	pixels := make([]uint8, given.Len()*image.Len())
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(g.Device.Streams(max(1, g.Threads)))
	for ids := range slices.Chunk(slices.Collect(Range(0, given.Len())), size) {
		group.Go(func() (err error) {
			c := Cohort{Class: given.Label(ids[0]), Random: draws.New(g.Key).Stream(uint64(ids[0]), 0, draws.Grain), Attributes: make([]attributes.Row, size)}
			for j, i := range ids {
				c.Images = append(c.Images, make([]float32, image.Len()))
				diffusion.Levels(c.Images[j], given.Image(i))
			}
			if image == g.Base.Thumbnails().Codec().Image {
				err = steering.Finish(ctx, []Cohort{c})
			}
			if err == nil {
				err = steering.Enlarge(ctx, []Cohort{c})
			}
			for j, i := range ids {
				diffusion.Bytes(pixels[i*image.Len():][:image.Len()], c.Images[j])
			}
			return err
		})
	}
	return pixels, group.Wait()
}
