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
	values, err := s.values(p, e, i)
	if err != nil {
		return err
	}
	return p.PrepareValues(e, d, id, k, values, s.Data.Label(i), prototype)
}

// values returns the pixels or latents of image i. The result may share e's memory.
func (s Source) values(p *diffusion.Preparation, e *diffusion.Example, i int) ([]float32, error) {
	if s.Latents != nil {
		return s.Latents.Values[i], nil
	}
	return p.Values(e, s.Data.Image(i))
}
