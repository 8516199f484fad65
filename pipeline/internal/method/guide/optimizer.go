package guide

import (
	"context"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/pipeline/internal/method/guide/moments"
)

// An optimizer steers cohorts of one size of images, on one goroutine.
type optimizer struct {
	*model
	steering
	shape                        device.Shape
	extractor                    *moments.Extractor
	fine, chroma, window, coarse moments.Blur
	metric                       []float32 // the weight of each feature's squared error
	members                      []member

	mismatch, dFeatures, input, ascent []float32
	direction, blurred, luma           []float32
}

// A member is what is kept of an image between steps.
type member struct{ features, velocity, variance []float32 }

func (m *model) newOptimizer(shape device.Shape) *optimizer {
	floats := func(n int) []float32 { return make([]float32, n) }
	s, size, area := m.settings.Steering, [2]int{shape.H, shape.W}, shape.H*shape.W
	blur := func(sigma float64) moments.Blur { return moments.NewBlur(size, size, sigma) }
	o := &optimizer{
		model: m, steering: s, shape: shape, extractor: m.Extractor(shape, m.whitening),
		fine: blur(s.Blur), chroma: blur(s.ChromaBlur), window: blur(1), coarse: blur(2),
		metric: floats(m.Dim), mismatch: floats(m.Dim), dFeatures: floats(m.Dim), input: floats(m.inputs()), ascent: floats(m.inputs()),
		direction: floats(shape.Len()), blurred: floats(shape.Len()), luma: floats(area),
	}
	for range s.Cohort {
		o.members = append(o.members, member{floats(m.Dim), floats(shape.Len()), floats(area)})
	}
	return o
}

// setMetric counts errors without the gains, which suit the noise but stress what nobody sees.
func (o *optimizer) setMetric(p pass) {
	weights := [...]float32{moments.Gram: 1, moments.Peaks: p.Peaks, moments.Maps: o.Maps}
	for _, b := range o.Blocks {
		for j := max(b.From, o.extractor.From); j < b.To; j++ {
			o.metric[j] = weights[b.Kind] / (o.gains[j] * o.gains[j])
		}
	}
}

// steer moves a cohort toward its class, in place.
func (o *optimizer) steer(ctx context.Context, images [][]float32, class int, p pass) error {
	for _, m := range o.members {
		clear(m.velocity)
		clear(m.variance)
	}
	o.setMetric(p)
	spreads := o.spreads(images)
	for step := range p.Steps {
		if err := ctx.Err(); err != nil {
			return err
		}
		copy(o.mismatch, o.mean(class))
		for i, m := range o.members {
			o.features(m.features, o.extractor, images[i])
			kernel.AddScaled(o.mismatch, -1/float32(len(images)), m.features)
		}
		kernel.Multiply(o.mismatch, o.mismatch, o.metric)
		for _, m := range o.members { // in a loop of its own, the classifier's weights stay in the cache
			copy(m.features, o.descent(m.features, class))
		}
		for i, m := range o.members {
			o.precondition(o.extractor.Gradient(images[i], m.features), m.variance, step)
			kernel.Combine(m.velocity, p.Momentum, m.velocity, 1, o.direction)
			kernel.AddScaled(images[i], p.Rate*(o.MinSpread+spreads[i])*float32(p.Steps-step)/float32(p.Steps), m.velocity)
			if !kernel.Clamp(images[i], 1) {
				return fmt.Errorf("the guide %w", diffusion.ErrNotNumbers)
			}
		}
	}
	return nil
}

// spreads are the root mean squares of the images' differences from their mean image, up to light and contrast.
func (o *optimizer) spreads(images [][]float32) (spreads []float32) {
	centred := func(image []float32) []float32 {
		copy(o.direction, image)
		for plane := range slices.Chunk(o.direction, len(o.luma)) {
			kernel.AddScaled(plane, -linalg.Sum(plane), o.luma)
		}
		return o.direction
	}
	common := o.blurred
	clear(common)
	linalg.Fill(o.luma, 1/float32(len(o.luma)))
	for _, image := range images {
		kernel.AddScaled(common, 1, centred(image))
	}
	linalg.Scale(common, 1/linalg.Norm(common))
	for _, image := range images {
		x := centred(image)
		kernel.AddScaled(x, -linalg.Inner(x, common), common)
		spreads = append(spreads, linalg.Norm(x)/linalg.Sqrt(float32(len(x))))
	}
	return spreads
}

// descent is where an image's statistics should move.
func (o *optimizer) descent(features []float32, class int) []float32 {
	d, ascent := o.dFeatures, o.ascent[:o.Dim]
	if copy(d, o.mismatch); o.known[class] != 0 {
		r := residual(linalg.Scaled(1/o.Temperature, o.logits(o.input, features)), class)
		clear(o.ascent)
		kernel.AddRows(o.ascent, r, o.weights)
		kernel.AddScaled(ascent, -linalg.Inner(ascent, o.input), o.input[:o.Dim]) // the input's norm is fixed
		kernel.Multiply(ascent, ascent, o.relevance)
		kernel.AddScaled(d, min(o.Classifier*r[class], 1)*linalg.Norm(d)/linalg.Norm(ascent), ascent)
	}
	kernel.Multiply(d, d, o.gains)
	for _, b := range o.Blocks {
		for j := b.From; j < b.To && b.Kind == moments.Peaks; j++ {
			if greatest := (j-b.From)%2 == 1; greatest == (d[j] > 0) && b.Level > o.Levels()-o.settings.Levels {
				d[j] *= o.Grow
			} else {
				d[j] *= o.Fade
			}
		}
	}
	return d
}

// precondition turns a gradient into the step's direction. It is smoothed, and divided by its local running
// root mean square as in Adam, since it is far larger on flat ground than at edges.
func (o *optimizer) precondition(gradient, variance []float32, step int) {
	d, area, channels := o.fine.Apply(o.direction, gradient), len(o.luma), float32(o.shape.C)
	clear(o.luma)
	for plane := range slices.Chunk(d, area) {
		kernel.AddScaled(o.luma, 1/channels, plane)
	}
	for plane := range slices.Chunk(d, area) {
		kernel.AddScaled(plane, -1, o.luma)
		kernel.Combine(plane, o.Chroma, o.chroma.Apply(o.blurred, plane), 1, o.luma)
	}
	kernel.AddScaled(d, o.Coarse, o.coarse.Apply(o.blurred, d))
	kernel.Combine(d, linalg.Sqrt(float32(len(d)))/linalg.Norm(d), d, 0, d)
	power := o.luma
	clear(power)
	for plane := range slices.Chunk(d, area) {
		kernel.AddMultiplied(power, plane, plane)
	}
	rate := 1 / float32(min(step+1, o.Memory))
	kernel.Combine(variance, 1-rate, variance, rate/channels, o.window.Apply(o.blurred, power))
	kernel.InverseSqrt(power, 1, variance, o.Epsilon)
	for plane := range slices.Chunk(d, area) {
		kernel.Multiply(plane, plane, power)
	}
}
