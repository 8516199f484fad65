// Package augment changes images for training, by keyed draws and with the
// same bits on every machine.
package augment

import (
	"fmt"
	"math"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/fmath"
	"github.com/dploda/dploda/internal/device/numeric/warp"
	"github.com/dploda/dploda/internal/nn/draws"
)

// Affine rotates, scales and shifts an image about its centre by uniform
// draws. Values between pixels are bilinear; beyond the border the nearest
// pixel's continues.
type Affine struct {
	Degrees float64 // rotation within ±Degrees
	Scale   float64 // magnification within 1±Scale
	Shift   float64 // of each axis, within ±Shift of the image's side
}

// Digits suits handwritten digits and shapes like them, which have an upright
// direction: 12 degrees, a tenth of size, 7 % of the side (2 of 28 pixels).
func Digits() Affine { return Affine{Degrees: 12, Scale: 0.1, Shift: 0.07} }

// Validate refuses ranges that make no sense.
func (a Affine) Validate() error {
	if !(a.Degrees >= 0 && a.Degrees <= 180) || !(a.Scale >= 0 && a.Scale < 1) || !(a.Shift >= 0 && a.Shift < 1) {
		return fmt.Errorf("augmentation needs degrees in 0..180, scale and shift in 0..1, but has %v, %v and %v", a.Degrees, a.Scale, a.Shift)
	}
	return nil
}

// Apply fills dst with src, both CHW of the shape, changed by draws of s.
func (a Affine) Apply(dst, src []float32, shape device.Shape, s *draws.Stream) {
	a.Draw(shape, s).Apply(dst, src[:shape.Len()], shape.H, shape.W)
}

// Draw returns the map that Apply would use, for a device to apply.
func (a Affine) Draw(shape device.Shape, s *draws.Stream) warp.Similarity {
	angle := s.Uniform(-a.Degrees, a.Degrees) * (math.Pi / 180)
	magnification := s.Uniform(1-a.Scale, 1+a.Scale)
	dx := s.Uniform(-a.Shift, a.Shift) * float64(shape.W)
	dy := s.Uniform(-a.Shift, a.Shift) * float64(shape.H)
	return similarity(angle, magnification, dx, dy)
}

func similarity(angle, magnification, dx, dy float64) warp.Similarity {
	sin, cos := fmath.SinCos(angle)
	return warp.Similarity{float32(cos / magnification), float32(sin / magnification), float32(dx), float32(dy)}
}
