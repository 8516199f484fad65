package runner

import (
	"context"
	"fmt"
	"runtime"

	"github.com/dploda/dploda/internal/evaluate"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/pipeline/results"
)

// tryFeatures takes the distance of two held-out images from themselves: what cannot be
// compared is to be known before a run spends its budget.
func (r *run) tryFeatures(ctx context.Context) error {
	if r.features == nil {
		return nil
	}
	for _, set := range []struct {
		what string
		n    int
	}{{"held-out", r.test.Len()}, {"training", r.train.Len()}, {"synthetic", r.Spec.Sample.Images}} {
		if set.n < 2 {
			return fmt.Errorf("evaluate.features: a Fréchet distance needs at least two %s images, not %d; leave evaluate.features out, or give more", set.what, set.n)
		}
	}
	g, err := r.features.Gaussian(ctx, r.dev, 1, evaluate.First(r.test, 2))
	if err == nil {
		_, err = classifier.Frechet(g, g)
	}
	if err != nil {
		return fmt.Errorf("evaluate.features: %s: %w", r.Spec.Evaluate.Features, err)
	}
	return nil
}

// frechet compares the synthetic images with real held-out ones, and as many real
// training images with the same; nil without features.
func (r *run) frechet(ctx context.Context) (*results.Frechet, error) {
	if r.features == nil {
		return nil, nil
	}
	training := evaluate.Spread(r.train, r.synthetic.Len())
	report := &results.Frechet{
		SyntheticImages: r.synthetic.Len(), RealImages: r.test.Len(), TrainingImages: training.Len(),
		Features: r.features.Name, FeaturesHash: r.features.Hash, Dimensions: r.features.Dimensions,
	}
	var fitted [3]*classifier.Gaussian
	for i, images := range []classifier.Images{r.test, r.synthetic, training} {
		var err error
		if fitted[i], err = r.features.Gaussian(ctx, r.dev, runtime.NumCPU(), images); err != nil {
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
