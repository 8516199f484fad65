package distill

import (
	"cmp"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/numeric/resample"
)

// canvas makes an image, in [0, 1], of strokes at three scales: colour at a quarter and at half of
// its sides, and brightness at each pixel. Descent on plain pixels finds patterns that an encoder
// sees and people do not; here coarse changes come cheaper, and colour cannot speckle.
type canvas struct {
	shape          device.Shape
	coarse, middle *resample.Scaler // each to the next scale
	toCoarse       *resample.Scaler // their adjoints
	toMiddle       *resample.Scaler
	colours        [][]float32 // for each channel what a stroke's components add to it
}

func newCanvas(s device.Shape) *canvas {
	half := device.Shape{C: s.C, H: (s.H + 1) / 2, W: (s.W + 1) / 2}
	quarter := device.Shape{C: s.C, H: (half.H + 1) / 2, W: (half.W + 1) / 2}
	c := &canvas{shape: s, coarse: resample.New(quarter, half.H, half.W), middle: resample.New(half, s.H, s.W), colours: [][]float32{{1}}}
	c.toCoarse, c.toMiddle = c.coarse.Adjoint(), c.middle.Adjoint()
	if s.C == 3 { // brightness, warmth and tint, about as they vary in photographs
		c.colours = [][]float32{{1, 0.3, 0.15}, {1, 0, -0.3}, {1, -0.3, 0.15}}
	}
	return c
}

// strokes is their number.
func (c *canvas) strokes() int { return c.coarse.From.Len() + c.middle.From.Len() + c.plane() }

func (c *canvas) plane() int { return c.shape.H * c.shape.W }

func (c *canvas) split(strokes []float32) (coarse, middle, fine []float32) {
	a, b := c.coarse.From.Len(), c.middle.From.Len()
	return strokes[:a], strokes[a : a+b], strokes[a+b:]
}

// paint adds strokes to an image.
func (c *canvas) paint(image, strokes []float32) {
	coarse, middle, fine := c.split(strokes)
	half, whole, n := make([]float32, len(middle)), make([]float32, len(image)), c.plane()
	resample.Scale(c.coarse, half, coarse)
	kernel.AddScaled(half, 1, middle)
	resample.Scale(c.middle, whole, half)
	kernel.AddScaled(whole[:n], 1, fine)
	for channel, mix := range c.colours {
		for component, share := range mix {
			kernel.AddScaled(image[channel*n:][:n], share, whole[component*n:][:n])
		}
	}
}

// pullBack sets the gradient of the strokes from that of the image.
func (c *canvas) pullBack(strokes, image []float32) {
	coarse, middle, fine := c.split(strokes)
	whole, n := make([]float32, len(image)), c.plane()
	for channel, mix := range c.colours {
		for component, share := range mix {
			kernel.AddScaled(whole[component*n:][:n], share, image[channel*n:][:n])
		}
	}
	copy(fine, whole)
	resample.Scale(c.toMiddle, middle, whole)
	resample.Scale(c.toCoarse, coarse, middle)
}

// moved calls each with every pixel, and the one that it shows when the image is moved; the border
// repeats.
func (c *canvas) moved(dx, dy int, each func(at, from int)) {
	s := c.shape
	for row := range s.C * s.H {
		y := row % s.H
		from := (row - y + min(max(y+dy, 0), s.H-1)) * s.W
		for x := range s.W {
			each(row*s.W+x, from+min(max(x+dx, 0), s.W-1))
		}
	}
}

// What a picture pays, beside the angle of its features, for the mean over its values of: the
// differences between neighbours; the distance beyond black or white; the squared distance from
// where it began.
const (
	roughness = 2.5
	overshoot = 10
	straying  = 1
)

// addPenalties adds their gradient.
func (c *canvas) addPenalties(gradient, image, start []float32) {
	s, unit := c.shape, 1/float32(len(image))
	smooth := func(a, b int) {
		push := float32(unit * roughness * sign(image[a]-image[b]))
		gradient[a] += push
		gradient[b] -= push
	}
	for i, v := range image {
		if i%s.W > 0 {
			smooth(i, i-1)
		}
		if i/s.W%s.H > 0 {
			smooth(i, i-s.W)
		}
		gradient[i] += float32(unit * (float32(overshoot*sign(v-min(max(v, 0), 1))) + float32(2*straying*(v-start[i]))))
	}
}

func sign(v float32) float32 { return float32(cmp.Compare(v, 0)) }
