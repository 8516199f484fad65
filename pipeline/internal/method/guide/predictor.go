package guide

import (
	"context"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/internal/numeric/logistic"
	"github.com/dploda/dploda/internal/vit"
	"github.com/dploda/dploda/model/classifier"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/statistics"
)

// A predictor classifies by the sum of its models' logits.
type predictor []extractor

type extractor struct {
	*statistics.Extractor
	model *model
}

func (r *release) newPredictor(encoder *vit.Model, dev device.Device, threads int) (p predictor, _ error) {
	for _, m := range r.models {
		e, err := statistics.NewExtractor(m.kind, r.image(), encoder, dev, threads)
		if err != nil {
			return nil, err
		}
		p = append(p, extractor{e, m})
	}
	return p, nil
}

// Predict implements task.Predictor.
func (p predictor) Predict(ctx context.Context, images classifier.Images) (predicted []int, _ error) {
	for first := 0; first < images.Len(); first += phase.PrefetchImages {
		n, classes := min(phase.PrefetchImages, images.Len()-first), p[0].model.classes
		logits := make([]float32, n*classes)
		for _, e := range p {
			vectors, err := e.Extract(ctx, n, func(i int) statistics.Example { return statistics.ExampleOf(images.Image(first + i)) })
			if err != nil {
				return nil, err
			}
			input := make([]float32, logistic.Inputs(e.model.dim))
			for i, s := range vectors {
				linalg.AddScaled(logits[i*classes:][:classes], 1, e.model.Logits(input, e.model.standardise(s, s)))
			}
		}
		for i := range n {
			predicted = append(predicted, argmax(logits[i*classes:][:classes]))
		}
	}
	return predicted, nil
}
