package runner

import (
	"context"
	"fmt"
	"runtime"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/run/evaluate"
	"github.com/dploda/dploda/pipeline/results"
)

// tryFeatures computes the Fréchet distance of two held-out images from themselves, so that unusable features are
// refused before the run spends its budget.
func tryFeatures(ctx context.Context, p *prepared) error {
	if p.features == nil {
		return nil
	}
	for _, set := range []struct {
		what string
		n    int
	}{{"held-out", p.test.Len()}, {"training", p.data.Train.Images.Len()}, {"synthetic", p.Spec.Sample.Images}} {
		if set.n < 2 {
			return fmt.Errorf("evaluate.features: a Fréchet distance needs at least two %s images, not %d; leave "+
				"evaluate.features out, or give more", set.what, set.n)
		}
	}
	g, err := classifier.FitFeatures(ctx, p.dev, 1, p.features.Network, evaluate.First(p.test, 2))
	if err == nil {
		_, err = classifier.Frechet(g, g)
	}
	if err != nil {
		return fmt.Errorf("evaluate.features: %s: %w", p.Spec.Evaluate.Features, err)
	}
	return nil
}

// frechet returns the Fréchet distance from the real held-out images of the synthetic images and, for comparison, of as
// many real training images. It returns nil without evaluate.features.
func (public publicImages) frechet(ctx context.Context, dev device.Device, synthetic dataset.Dataset) (*results.Frechet, error) {
	if public.features == nil {
		return nil, nil
	}
	training := evaluate.Spread(public.train, synthetic.Len())
	report := &results.Frechet{
		SyntheticImages: synthetic.Len(), RealImages: public.test.Len(), TrainingImages: training.Len(),
		Features: public.features.Name, FeaturesHash: public.features.Hash, Dimensions: public.features.Width(),
	}
	var fitted [3]*classifier.Gaussian
	for i, images := range []classifier.Images{public.test, synthetic, training} {
		var err error
		if fitted[i], err = classifier.FitFeatures(ctx, dev, runtime.NumCPU(), public.features.Network, images); err != nil {
			return nil, err
		}
	}
	var err error
	if report.Distance, err = classifier.Frechet(fitted[0], fitted[1]); err != nil {
		return nil, err
	}
	report.RealDistance, err = classifier.Frechet(fitted[0], fitted[2])
	return report, err
}
