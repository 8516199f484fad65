package task

import (
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/model/autoencoder"
	"github.com/dploda/dploda/model/diffusion"
)

// Source is a data set as a network sees it: by its pixels or, where there are some, its latents.
type Source struct {
	Data    dataset.Dataset
	Latents *autoencoder.Latents // of Data, or nil
}

// Prepare fills e from image i, as copy k of the example with an id.
func (s Source) Prepare(p *diffusion.Preparation, e *diffusion.Example, d *draws.Draws, id uint64, k, i int, prototype []float32) error {
	if s.Latents != nil {
		return p.PrepareValues(e, d, id, k, s.Latents.Values[i], s.Data.Label(i), prototype)
	}
	return p.Prepare(e, d, id, k, s.Data.Image(i), s.Data.Label(i), prototype)
}
