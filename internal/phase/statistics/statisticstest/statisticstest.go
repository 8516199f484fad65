// Package statisticstest checks what every kind of statistics must keep. Only tests use it.
package statisticstest

import (
	"errors"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics"
)

// Images returns n procedurally drawn images.
func Images(shape device.Shape, n int) (images [][]float32) {
	for i := range n {
		images = append(images, statistics.DeadLeaves(shape, Random(i)))
	}
	return images
}

// Random is the same stream for the same seed.
func Random(seed int) *draws.Stream {
	return draws.New(draws.SeedKey(uint64(seed), "statisticstest")).Stream(0, 0, draws.Init)
}

// Extract augments all images as Random(0) says.
func Extract(t *testing.T, n statistics.Network, shape device.Shape, encoder *vit.Model, images ...[]float32) [][]float32 {
	t.Helper()
	e, err := statistics.NewExtractor(n, shape, encoder, cpu.New(), 1)
	must(t, err)
	vectors, err := e.Extract(t.Context(), len(images), func(i int) statistics.Example { return statistics.Example{Image: images[i], Random: Random(0)} })
	must(t, err)
	return vectors
}

// Gradient returns the gradient of a cohort's first image at the start of a pass, if its statistics should move in
// direction.
func Gradient(t *testing.T, dev device.Device, k statistics.Kind, shape device.Shape, encoder *vit.Model, c sampler.Cohort, direction []float32) []float32 {
	t.Helper()
	g, gradient := statistics.NewGraph(shape, encoder), make([]float32, shape.Len())
	g.Output("gradient", k.Gradient(g, func(v device.Value) device.Value { return g.Scale(g.Input("direction", g.Shape(v)), 1) }))
	p, err := g.Compile(dev)
	must(t, err)
	must(t, p.WithStream(func(s device.Stream) error {
		return errors.Join(s.SetInput(statistics.ImageName, 0, c.Images[0]), s.SetInput("direction", 0, direction), k.Schedule(s, 0, c, 0), s.Run(), s.Output("gradient", 0, gradient))
	}))
	return gradient
}

// Moved is an image after a short step along a gradient, or against it.
func Moved(image, gradient []float32, sign float32) []float32 {
	moved := slices.Clone(image)
	linalg.AddScaled(moved, sign*0.02/linalg.Norm(gradient), gradient)
	return moved
}

// Check sets a kind's prior. An image's statistics must depend on no other image, and its gradient must move them as asked.
func Check(t *testing.T, k statistics.Kind, shape device.Shape, encoder *vit.Model) {
	t.Helper()
	dim, images := k.About().Dim(), Images(shape, 3)
	radius, err := k.Prior(encoder, make([]float32, dim), make([]float32, dim))
	must(t, err)
	together := Extract(t, k, shape, encoder, images...)
	if metric := k.Objective(statistics.Pass{}, slices.Repeat([]float32{1}, dim), 0).Metric; !(radius > 0) || len(together[0]) != dim || len(metric) != dim {
		t.Fatalf("radius %v, %d statistics and a metric of %d, in blocks of %d", radius, len(together[0]), len(metric), dim)
	}
	if !slices.Equal(Extract(t, k, shape, encoder, images[2])[0], together[2]) {
		t.Error("an image has other statistics beside others")
	}
	direction := linalg.Combine(slices.Concat(together[:2]...), []float32{-1, 1})
	gradient := Gradient(t, cpu.New(), k, shape, encoder, sampler.Cohort{Images: images[:1], Random: Random(0)}, direction)
	noise := make([]float32, len(gradient))
	Random(1).Normals(noise)
	slope := func(along []float32) float32 {
		ends := Extract(t, k, shape, encoder, Moved(images[0], along, 1), Moved(images[0], along, -1))
		return linalg.Inner(linalg.Combine(slices.Concat(ends...), []float32{1, -1}), direction)
	}
	if steepest, other := slope(gradient), slope(noise); !(steepest > 5*linalg.Abs(other)) {
		t.Errorf("the statistics move by %v along the gradient, and by %v along noise", steepest, other)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
