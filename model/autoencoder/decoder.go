package autoencoder

import (
	"context"
	"fmt"
	"math"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/model/diffusion"
)

// Decoder makes images of one shape of latents. It may be shared by goroutines.
type Decoder struct {
	*half
	Unrounded bool // images have 16-bit values, as diffusion.Quantize makes them
	config    Config
	image     diffusion.Codec
	codebook  []float32 // nil without one
}

var _ diffusion.Decoder = (*Decoder)(nil)

// Decoder compiles the decoder for a device, on which up to so many calls compute at once.
func (a *Autoencoder) Decoder(dev device.Device, threads int, image device.Shape) (*Decoder, error) {
	latent, err := a.Config.Latent(image)
	if err != nil {
		return nil, err
	}
	h, err := a.newHalf(dev, threads, latent, end{latent.C, 1}, end{a.Config.ImageChannels, a.Config.Factor()}, graph.decode)
	codec := diffusion.Codec{Image: image, Replicate: image.C != a.Config.ImageChannels}
	return &Decoder{half: h, config: a.Config, image: codec, codebook: a.tensors[codebookName]}, err
}

// Decode implements diffusion.Decoder.
func (d *Decoder) Decode(ctx context.Context, latents [][]float32, out func(i int, image []uint8)) error {
	pixels, numbers := make([]uint8, d.whole(d.out).Len()), true
	err := d.decode(ctx, latents, func(i int, image []float32) {
		if numbers = numbers && kernel.Clamp(image, 1); numbers {
			pixels = diffusion.Quantize(pixels[:0], d.image.Reduce(image), d.Unrounded)
			out(i, pixels)
		}
	})
	if err == nil && !numbers {
		return fmt.Errorf("what the autoencoder makes of a latent %w", diffusion.ErrNotNumbers)
	}
	return err
}

// decode lends done each image in [-1, 1].
func (d *Decoder) decode(ctx context.Context, latents [][]float32, done func(i int, image []float32)) error {
	shift, scaling := float32(d.config.Shift), float32(d.config.Scaling)
	return d.run(ctx, len(latents), func(i int, z []float32) {
		for k, v := range latents[i] {
			z[k] = v/scaling + shift
		}
		if d.codebook != nil {
			quantize(z, d.codebook, d.in.channels)
		}
	}, func(i int, image []float32) {
		if d.config.unitRange() {
			for k, v := range image {
				image[k] = float32(2*v) - 1
			}
		}
		done(i, image)
	})
}

// quantize replaces each pixel of z by the nearest entry of a codebook.
func quantize(z, codebook []float32, channels int) {
	pixels, pixel := len(z)/channels, make([]float32, channels)
	for p := range pixels {
		for c := range pixel {
			pixel[c] = z[c*pixels+p]
		}
		nearest, least := pixel, float32(math.Inf(1))
		for at := 0; at < len(codebook); at += channels {
			var distance float32
			for c, v := range codebook[at : at+channels] {
				distance += float32((v - pixel[c]) * (v - pixel[c]))
			}
			if distance < least {
				nearest, least = codebook[at:at+channels], distance
			}
		}
		for c, v := range nearest {
			z[c*pixels+p] = v
		}
	}
}
