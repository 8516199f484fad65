package steering

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/texture"
)

// A Preconditioner computes a [device.Momentum].
type Preconditioner struct {
	op                           *device.Momentum
	channels                     float32
	fine, chroma, coarse, window texture.Blur
	direction, blurred           []float32 // images
	luma, power, gains           []float32 // planes
}

// NewPreconditioner is for images of a shape.
func NewPreconditioner(op *device.Momentum, s device.Shape) *Preconditioner {
	blur := func(sigma float64) texture.Blur { return texture.NewBlur([2]int{s.H, s.W}, [2]int{s.H, s.W}, sigma) }
	return &Preconditioner{
		op: op, channels: float32(s.C), fine: blur(op.Blur), chroma: blur(op.ChromaBlur), coarse: blur(op.CoarseBlur), window: blur(op.Window),
		direction: floats(s.Len()), blurred: floats(s.Len()), luma: floats(s.H * s.W), power: floats(s.H * s.W), gains: floats(s.H * s.W),
	}
}

// smooth returns the direction, at a root mean square of 1.
func (p *Preconditioner) smooth(gradient []float32) []float32 {
	d := p.fine.Apply(p.direction, gradient)
	clear(p.luma)
	for plane := range slices.Chunk(d, len(p.luma)) {
		kernel.AddScaled(p.luma, 1/p.channels, plane)
	}
	for plane := range slices.Chunk(d, len(p.luma)) {
		kernel.AddScaled(plane, -1, p.luma)
		kernel.Combine(plane, p.op.Chroma, p.chroma.Apply(p.blurred, plane), 1, p.luma)
	}
	if p.op.Coarse != 0 {
		kernel.AddScaled(d, p.op.Coarse, p.coarse.Apply(p.blurred, d))
	}
	kernel.Combine(d, linalg.Sqrt(float32(len(d)))/linalg.Norm(d), d, 0, d)
	return d
}

// sumSquares sums an image's squares over its channels.
func (p *Preconditioner) sumSquares(image []float32) []float32 {
	clear(p.power)
	for plane := range slices.Chunk(image, len(p.power)) {
		kernel.AddMultiplied(p.power, plane, plane)
	}
	return p.power
}

// mask returns √((1 + Masking)/(1 + Masking·mean/contrast)) for each pixel.
func (p *Preconditioner) mask(image []float32) []float32 {
	detail, floor := p.coarse.Apply(p.blurred, image), float32(p.channels*device.ContrastFloor)
	kernel.AddScaled(detail, -1, image)
	contrast := p.coarse.Apply(p.blurred, p.sumSquares(detail))
	mean, mask := linalg.Sum(contrast)/float32(len(contrast))+floor, p.power
	kernel.InverseSqrt(mask, linalg.Sqrt(p.op.Masking*mean), contrast, floor)
	kernel.Multiply(mask, mask, mask)
	kernel.InverseSqrt(mask, linalg.Sqrt(1+p.op.Masking), mask, 1)
	return mask
}

// Update changes an example's velocity and variance.
func (p *Preconditioner) Update(velocity, variance, gradient, image []float32, averaging float32) {
	d := p.smooth(gradient)
	kernel.Combine(variance, 1-averaging, variance, averaging/p.channels, p.window.Apply(p.blurred, p.sumSquares(d)))
	kernel.InverseSqrt(p.gains, 1, variance, p.op.Epsilon)
	if p.op.Masking != 0 {
		kernel.Multiply(p.gains, p.gains, p.mask(image))
	}
	for plane := range slices.Chunk(d, len(p.gains)) {
		kernel.Multiply(plane, plane, p.gains)
	}
	kernel.Combine(velocity, p.op.Decay, velocity, p.op.Gain, d)
}
