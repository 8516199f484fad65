package autoencoder

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/model/diffusion"
)

// Images are bytes in CHW order, by their index.
type Images interface{ Image(i int) []uint8 }

// Latents holds the latents of a data set's images. They are as private as the images.
type Latents struct {
	Shape  device.Shape
	Values [][]float32 // by image, in CHW order
}

// Encoder computes the latents of images of one shape. It may be shared by goroutines.
type Encoder struct {
	*half
	Shape  device.Shape // of a latent
	config Config
}

// Encoder compiles the encoder for a device, of which up to so many threads are used.
func (a *Autoencoder) Encoder(dev device.Device, threads int, image device.Shape) (*Encoder, error) {
	latent, err := a.Config.Latent(image)
	if err != nil {
		return nil, err
	}
	h, err := a.newHalf(dev, threads, latent, end{a.Config.ImageChannels, a.Config.Factor()}, end{latent.C, 1}, graph.encode)
	return &Encoder{half: h, Shape: latent, config: a.Config}, err
}

// Encode returns the latents of the images with these indices, as a diffusion model sees them.
// One that holds no numbers is no error, which would tell of its image.
func (e *Encoder) Encode(ctx context.Context, images Images, ids []int) ([][]float32, error) {
	latents := make([][]float32, len(ids))
	shift, scaling := float32(e.config.Shift), float32(e.config.Scaling)
	eg, ctx := errgroup.WithContext(ctx)
	eg.SetLimit(e.Streams())
	for first := 0; first < len(ids); first += e.lanes {
		eg.Go(func() error {
			return e.run(ctx, min(e.lanes, len(ids)-first), func(i int, dst []float32) {
				image := images.Image(ids[first+i])
				for channels := range slices.Chunk(dst, len(image)) {
					e.config.levels(channels, image)
				}
			}, func(i int, z []float32) {
				for k, v := range z {
					z[k] = (v - shift) * scaling
				}
				latents[first+i] = slices.Clone(z)
			})
		})
	}
	return latents, eg.Wait()
}

// levels fills dst with pixels in the network's own range.
func (c Config) levels(dst []float32, pixels []uint8) {
	if !c.unitRange() {
		diffusion.Levels(dst, pixels)
		return
	}
	for i, p := range pixels {
		dst[i] = float32(p) / 255
	}
}
