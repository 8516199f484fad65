package denoise

import (
	"context"
	"math"
	"slices"
	"sync"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/pipeline/results"
)

const (
	inspectedImages, inspectedSteps = 8, 10
	// A decoder makes smooth blobs even of white noise, so latents are inspected too, where they have sides of
	// leastLatentSide. Their neighbours correlate less than pixels do, and those of an untrained network by about 0.1.
	leastLatentSide, leastLatentCorrelation = 8, 0.2
)

// InspectSamples draws a few images from pure noise with a generator that has no links, and says in which way they show
// nothing; "" if they may show something.
func InspectSamples(ctx context.Context, g *sampler.Generator) (results.Nothing, error) {
	g.Base, g.Settings = g.Base.Thumbnails(), config.Sample{Sampler: "ddpm", Steps: min(inspectedSteps, g.Base.Traits.Timesteps)}
	c, err := g.Compile()
	if err != nil {
		return "", err
	}
	codec, latents := g.Base.Codec(), &latentRecorder{Decoder: c.Sampler.Decoder}
	c.Sampler.Decoder = latents
	pixels := make([]uint8, inspectedImages*codec.Size())
	requests := c.Requests(slices.Collect(sampler.Range(0, inspectedImages)))
	if err := c.Sampler.Sample(ctx, c.Denoiser, requests, func(i int, image []uint8) { copy(pixels[i*codec.Size():], image) }); err != nil {
		return "", err
	}
	if z := codec.Latent; min(z.H, z.W) >= leastLatentSide {
		images, err := dataset.NewMemory(1, z.C*z.H, z.W, []string{"latent"}, latents.bytes(), make([]uint16, inspectedImages)) // the channels below one another
		if err != nil || results.Correlation(images) < leastLatentCorrelation {
			return results.Noise, err
		}
	}
	images, err := dataset.NewMemory(codec.Image.C, codec.Image.H, codec.Image.W, []string{"image"}, pixels, make([]uint16, inspectedImages))
	if err != nil {
		return "", err
	}
	return results.Inspect(images), nil
}

// latentRecorder keeps what a decoder is given.
type latentRecorder struct {
	diffusion.Decoder
	mu     sync.Mutex
	values []float32
}

func (r *latentRecorder) Decode(ctx context.Context, latents [][]float32, out func(i int, image []uint8)) error {
	r.mu.Lock()
	r.values = append(r.values, slices.Concat(latents...)...)
	r.mu.Unlock()
	return r.Decoder.Decode(ctx, latents, out)
}

// bytes are the latents on a range of four standard deviations to either side.
func (r *latentRecorder) bytes() []uint8 {
	var squares float64
	for _, v := range r.values {
		squares += float64(v) * float64(v)
	}
	reach, scaled := float32(4*math.Sqrt(squares/float64(len(r.values)))), slices.Clone(r.values)
	for i := range scaled {
		scaled[i] /= reach
	}
	return diffusion.Quantize(nil, scaled, false)
}
