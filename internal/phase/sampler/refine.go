package sampler

import (
	"context"
	"crypto/sha256"
	"slices"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/model/diffusion"
)

// Steering matches statistics, and leaves artefacts that the statistics do not see. The network removes them in one
// more denoising step. A small network also removes real grain, which config.Sample.SteerAgain restores.

func (g *Generator) refines() bool {
	_, steered := First[Steerer](g)
	return steered && g.Settings.RefineNoise > 0
}

// endNoise returns diffusion.Sampler.EndNoise. If steering and refinement will make the detail, the sampler stops early
// and spends all its steps on the layout.
func (g *Generator) endNoise() float64 {
	const layoutEnd = 0.3
	if g.refines() {
		return layoutEnd
	}
	return 0
}

// refine noises the steered images of the requests, and denoises them in one step.
func (c *Compiled) refine(ctx context.Context, requests []diffusion.Request, images [][]float32, out func(i int, pixels []uint8)) error {
	s, requests := *c.Sampler, slices.Clone(requests)
	// Draw new noise: that of the first steps has shaped the images, so the network would take it for signal.
	s.Steps, s.Key = 1, sha256.Sum256(append([]byte("refine "), s.Key[:]...))
	for i, image := range images {
		requests[i].Start, requests[i].From = image, c.Timestep(c.Settings.RefineNoise, contrast(image, s.Codec.Image.C))
	}
	return s.Sample(ctx, c.Denoiser, requests, out)
}

// contrast is the root mean square of an image's deviations from its channels' means.
func contrast(image []float32, channels int) float64 {
	var squares float32
	for plane := range slices.Chunk(image, len(image)/channels) {
		mean := linalg.Sum(plane) / float32(len(plane))
		for _, v := range plane {
			squares += float32((v - mean) * (v - mean))
		}
	}
	return float64(linalg.Sqrt(squares / float32(len(image))))
}
