package guide

import (
	"context"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/resample"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics"
)

// SeesLayouts implements sampler.Judge.
func (l Link) SeesLayouts() bool { return l.models[len(l.models)-1].Slow }

// Discrepancies implements sampler.Judge. Image i gets rᵢ·M·r̄, where rᵢ is its features less its class's released
// mean, r̄ the mean of r over its class, and M the metric of steering. The features are the last model's if that is
// slow, and else the textures.
func (l Link) Discrepancies(ctx context.Context, g *sampler.Generator, thumbnails dataset.Dataset) ([]float64, error) {
	m, shape := l.texture(), l.thumbnail()
	if l.SeesLayouts() {
		m, shape = l.models[len(l.models)-1], l.image()
	}
	residuals, err := m.features(ctx, g, shape, thumbnails.Len(), func(i int) statistics.Example {
		image := make([]float32, shape.Len())
		resample.Scale(resample.New(l.thumbnail(), shape.H, shape.W), image, phase.Levels(thumbnails.Image(i)))
		return statistics.Example{Image: image, Random: draws.New(g.Key).Stream(uint64(i), 0, draws.Augment)} // each place in the set has a fixed augmentation
	})
	if err != nil {
		return nil, err
	}
	first := m.dim - len(residuals[0]) // thumbnails have only the last statistics
	metric := m.kind.Objective(l.Steering.Finish, m.gains, first).Metric[first:]
	sums, counts := slices.Collect(slices.Chunk(make([]float32, m.classes*len(metric)), len(metric))), make([]int, m.classes)
	for i, r := range residuals {
		class := thumbnails.Label(i)
		linalg.AddScaled(r, -1, m.means[class*m.dim:][first:m.dim])
		linalg.AddScaled(sums[class], 1, r)
		counts[class]++
	}
	terms, weighted := make([]float64, len(residuals)), make([]float32, len(metric))
	for i, r := range residuals {
		linalg.Multiply(weighted, r, metric)
		product, n := linalg.Inner(weighted, sums[thumbnails.Label(i)]), counts[thumbnails.Label(i)]
		// An image's product with itself would count variety as error. Only steered statistics have no such sampling error.
		if m.Slow {
			product, n = product-linalg.Inner(weighted, r), n-1
		}
		terms[i] = float64(product) / float64(n)
	}
	return terms, nil
}
