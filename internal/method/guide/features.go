package guide

import (
	"context"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/logistic"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics"
)

// features returns the standardised statistics of n images, computed on the generator's device. For thumbnails, only
// the last part of the statistics may exist.
func (m *model) features(ctx context.Context, g *sampler.Generator, shape device.Shape, n int, read func(i int) statistics.Example) ([][]float32, error) {
	e, err := statistics.NewExtractor(m.kind, shape, g.Encoder, g.Device, g.Threads)
	if err != nil {
		return nil, err
	}
	defer device.Close(e.Executable)
	vectors, err := e.Extract(ctx, n, read)
	for _, x := range vectors {
		m.standardise(x, x)
	}
	return vectors, err
}

// A predictor classifies by the sum of its models' logits.
type predictor struct {
	*release
	on *sampler.Generator
}

// Predict implements task.Predictor.
func (p predictor) Predict(ctx context.Context, images classifier.Images) (predicted []int, _ error) {
	for first := 0; first < images.Len(); first += phase.PrefetchImages {
		n := min(phase.PrefetchImages, images.Len()-first)
		logits := make([]float32, n*p.Classes)
		for _, m := range p.models {
			features, err := m.features(ctx, p.on, p.image(), n, func(i int) statistics.Example { return statistics.ExampleOf(images.Image(first + i)) })
			if err != nil {
				return nil, err
			}
			input := make([]float32, logistic.Inputs(m.dim))
			for i, x := range features {
				linalg.AddScaled(logits[i*p.Classes:][:p.Classes], 1, m.Logits(input, x))
			}
		}
		for own := range slices.Chunk(logits, p.Classes) {
			predicted = append(predicted, argmax(own))
		}
	}
	return predicted, nil
}
