package region

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/resample"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase"
)

const layoutSide, layoutTerms = 8, 12

// layouts say in a few terms where an image is bright, and so where its organs lie. They are the principal components of
// the mixture's starts, at unit variance, and cost no ε.
type layouts struct {
	centre []float32
	axes   []float32 // [term][pixel]
}

func newLayouts() layouts {
	return layouts{make([]float32, layoutSide*layoutSide), make([]float32, layoutTerms*layoutSide*layoutSide)}
}

// coarse is an image's luma on a small grid, without its light and contrast.
func coarse(image []float32, s device.Shape) []float32 {
	luma, grid := linalg.Combine(image, slices.Repeat([]float32{1}, s.C)), make([]float32, layoutSide*layoutSide)
	resample.Scale(resample.New(device.Shape{C: 1, H: s.H, W: s.W}, layoutSide, layoutSide), grid, luma)
	linalg.AddScaled(grid, -linalg.Sum(grid)/float32(len(grid)), slices.Repeat([]float32{1}, len(grid)))
	return linalg.Scaled(1/linalg.Norm(grid), grid)
}

func (l layouts) of(image []float32, s device.Shape) []float32 {
	const outlier = 3
	grid := coarse(image, s)
	linalg.AddScaled(grid, -1, l.centre)
	terms := linalg.Apply(l.axes, grid)
	linalg.Clamp(terms, outlier)
	return terms
}

// A starter is the learner of a mixture.
type starter interface {
	Starts() (draw func(class, ordinal int, random *draws.Stream) []float32, err error)
}

// fit leaves all terms zero in a run without a mixture.
func (l layouts) fit(c *phase.Coordinator, s settings) error {
	const starts, minVariance = 512, 1e-4
	mixture, ok := phase.Find[starter](c.Earlier)
	if !ok {
		return nil
	}
	draw, err := mixture.Starts()
	if err != nil {
		return err
	}
	n, random, grids := len(l.centre), draws.New(draws.SeedKey(0, name)), make([][]float32, starts)
	for i := range grids {
		grids[i] = coarse(draw(i%s.Classes, i/s.Classes, random.Stream(uint64(i), 0, draws.Mixture)), s.thumbnail())
		linalg.AddScaled(l.centre, 1.0/starts, grids[i])
	}
	moments := make([]float32, linalg.Triangle(n))
	for _, grid := range grids {
		linalg.AddScaled(grid, -1, l.centre)
		linalg.AddOuter(moments, grid)
	}
	variances, axes := linalg.Eigen(linalg.Unpack(moments, n), n)
	for j, axis := range rows(l.axes, n) {
		copy(axis, linalg.Scaled(1/linalg.Sqrt(float32(variances[j]/starts)+minVariance), row(axes, j, n)))
	}
	return nil
}
