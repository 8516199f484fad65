package guide

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/numeric/linalg"
)

// gentleGain makes up for most of what a gentle pass's later steps lose. Detail is what a blur of detailBlur pixels of
// a thumbnail removes. Source: trials on the sets of tools/suite.py. Both constants belong to the file's format.
const gentleGain, detailBlur = 1.15, 0.75

// remaining returns the number of steps left, to which a step's rate is proportional. The last step with a gradient
// also takes the momentum of the steps without one.
func (o *optimizer) remaining(step int) float32 {
	left := float32(o.pass.Steps - step)
	if step+1 < o.gradients(o.pass.Pass) || left == 1 {
		return left
	}
	return left + float32(o.pass.Momentum*o.remaining(step+1))
}

// easing returns the factor of a step's rate that the pass's pace adds.
func (o *optimizer) easing(step int) float32 {
	if !o.pass.Gentle {
		return 1
	}
	return gentleGain * linalg.Sqrt(1-float32(step)/float32(o.pass.Steps))
}

// scales returns the factor of each image's rate: min(MinSpread + its spread, Detail·its detail).
func (o *optimizer) scales(images [][]float32) []float32 {
	scales := spreads(images, o.pass.shape)
	for i := range scales {
		scales[i] += o.Steering.MinSpread
	}
	if o.pass.Detail == 0 {
		return scales
	}
	size, detail := [2]int{o.pass.shape.H, o.pass.shape.W}, make([]float32, o.pass.shape.Len())
	blur := texture.NewBlur(size, size, detailBlur*float64(size[0])/float64(o.Thumbnail[0]))
	for i, image := range images {
		linalg.AddScaled(blur.Apply(detail, image), -1, image)
		scales[i] = min(scales[i], o.pass.Detail*linalg.Norm(detail)/linalg.Sqrt(float32(len(detail))))
	}
	return scales
}

// spreads returns, for each image, the root mean square of what is left once each channel's mean and the image's
// projection on the cohort's mean image are removed.
func spreads(images [][]float32, shape device.Shape) (spreads []float32) {
	area := shape.H * shape.W
	uniform, common := slices.Repeat([]float32{1 / float32(area)}, area), make([]float32, shape.Len())
	x := make([]float32, shape.Len())
	centred := func(image []float32) []float32 {
		copy(x, image)
		for plane := range slices.Chunk(x, area) {
			linalg.AddScaled(plane, -linalg.Sum(plane), uniform)
		}
		return x
	}
	for _, image := range images {
		linalg.AddScaled(common, 1, centred(image))
	}
	linalg.Scale(common, 1/linalg.Norm(common))
	for _, image := range images {
		own := centred(image)
		linalg.AddScaled(own, -linalg.Inner(own, common), common)
		spreads = append(spreads, linalg.Norm(own)/linalg.Sqrt(float32(len(own))))
	}
	return spreads
}
