package sampler

import (
	"context"

	"github.com/dploda/dploda/model/diffusion"
)

// ImageBytes returns the size of an image as Draw hands it out: two bytes a value under Settings.Unrounded.
func (g *Generator) ImageBytes() int {
	if g.Settings.Unrounded {
		return 2 * g.Base.Codec().Size()
	}
	return g.Base.Codec().Size()
}

// Rounded converts images from Draw to one byte a value.
func (g *Generator) Rounded(pixels []uint8) []uint8 {
	if !g.Settings.Unrounded {
		return pixels
	}
	rounded := make([]uint8, len(pixels)/2)
	diffusion.RoundWords(rounded, pixels)
	return rounded
}

// networkIsLast reports whether the network's images are the final ones. If not, the later steps get them as bytes even
// under Settings.Unrounded, so that this setting changes no image.
func (g *Generator) networkIsLast() bool {
	_, steered := First[Steerer](g)
	return !steered && g.Base.Thumbnails().Codec().Image == g.Base.Codec().Image
}

// widened makes a supplier's renderer, whose images have only bytes, hand out 16-bit values.
func widened(r Renderer) Renderer {
	return Renderer{Batch: r.Batch, Render: func(ctx context.Context, c *Compiled, indices []int, out Sink) error {
		return r.Render(ctx, c, indices, func(i int, image []uint8) error {
			words := make([]uint8, 0, 2*len(image))
			for _, b := range image {
				words = append(words, b, b)
			}
			return out(i, words)
		})
	}}
}
