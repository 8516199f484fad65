// Package blob learns and draws a compact spot that the images of one class have, each at another place, such as a
// nodule. It works on images of the full size, from -1 to 1. See docs/method.md.
package blob

import (
	"cmp"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// A Blob is a circle across which an image steps the same way in all directions.
type Blob struct {
	Y, X     float32 // in pixels; 0 is the middle of the first
	Radius   float32 // in pixels
	Contrast float32 // the mean step
	Score    float32 // Contrast − evenness·(the steps' standard deviation), so that a corner or a crossing has little
}

// A blob's score is its mean step less so many standard deviations of the steps. Source: trials with discs and rings of several sizes, planted in X-rays and brain MRI.
const evenness = 1.5

// Radii rise from minRadius by a third of an octave, and scores from minScore by half of one.
// Source: the least that 8-bit pixels show reliably.
const minRadius, minScore, levels = 2, 0.04, 10

// The steps of these series, as logarithms.
const scaleStep, levelStep = math.Ln2 / 3, math.Ln2 / 2

// scales returns the number of radii, of which the largest is about a sixth of the shorter side.
func scales(s device.Shape) int {
	return max(nearest(float32(min(s.H, s.W))/6/minRadius, scaleStep)+1, bandScales)
}

// nearest returns the n for which exp(n·step) is nearest to a ratio.
func nearest(ratio, step float32) int { return round(linalg.Log(ratio) / step) }

func round(x float32) int { return int(math.Round(float64(x))) }

func radiusAt(scale float32) float32 { return minRadius * linalg.Exp(scale*scaleStep) }

// A band is so many consecutive scales. Source: it holds radii that differ by a factor of two.
const bandScales = 4

// Bands returns the number of an image's blobs: one for each opponent channel, sign and band.
func Bands(s device.Shape) int { return 2 * s.C * (scales(s) - bandScales + 1) }

// Bytes returns the memory that an image's blobs take.
func Bytes(s device.Shape) int { return 20 * Bands(s) }

// Detect returns the best blob of each band, among the bright and among the dark ones of each opponent channel.
func Detect(image []float32, s device.Shape) (blobs []Blob) {
	c := newCircles(s)
	for _, weights := range opponents[s.C] {
		c.load(linalg.Combine(image, weights))
		var bright, dark []Blob
		for scale := range scales(s) {
			c.measure(radiusAt(float32(scale)))
			bright, dark = append(bright, c.best(1)), append(dark, c.best(-1))
		}
		for _, byScale := range [][]Blob{bright, dark} {
			for first := range scales(s) - bandScales + 1 {
				blobs = append(blobs, slices.MaxFunc(byScale[first:][:bandScales], func(a, b Blob) int { return cmp.Compare(a.Score, b.Score) }))
			}
		}
	}
	return blobs
}

// Blobs are sought in brightness, red against green, and yellow against blue. Source: the opponent colours.
var opponents = map[int][][]float32{
	1: {{1}},
	3: {{1.0 / 3, 1.0 / 3, 1.0 / 3}, {0.5, -0.5, 0}, {0.25, 0.25, -0.5}},
}

// A circle's step is taken in the directions with these cosines. Source: 16 equal angles.
var cosines = [...]float32{1, 0.924, 0.707, 0.383, 0, -0.383, -0.707, -0.924, -1, -0.924, -0.707, -0.383, 0, 0.383, 0.707, 0.924}

// circles measures the circles of one radius around all pixels of a plane at once.
type circles struct {
	h, w, margin, stride    int
	radius                  float32
	padded                  []float32 // the plane, with its edges repeated
	mean, deviation, scores []float32 // of each pixel's steps
}

// halfWidth returns the distance from a circle at which the inner and the outer pixel are read.
func halfWidth(radius float32) float32 { return max(1.2, radius/5) }

func newCircles(s device.Shape) *circles {
	largest := radiusAt(float32(scales(s) - 1))
	c := &circles{h: s.H, w: s.W, margin: round(largest + halfWidth(largest))}
	c.stride = s.W + 2*c.margin
	c.padded = make([]float32, (s.H+2*c.margin)*c.stride)
	c.mean, c.deviation, c.scores = make([]float32, s.H*s.W), make([]float32, s.H*s.W), make([]float32, s.H*s.W)
	return c
}

func (c *circles) load(plane []float32) {
	for y := range c.h + 2*c.margin {
		from, to := plane[min(max(y-c.margin, 0), c.h-1)*c.w:][:c.w], c.padded[y*c.stride:][:c.stride]
		linalg.Fill(to[:c.margin], from[0])
		copy(to[c.margin:], from)
		linalg.Fill(to[c.margin+c.w:], from[c.w-1])
	}
}

func (c *circles) measure(radius float32) {
	const n = len(cosines)
	var inner, outer [n]int32
	for i, cosine := range cosines {
		at := func(distance float32) int32 {
			return int32((c.margin+round(distance*cosines[(i+n/4)%n]))*c.stride + c.margin + round(distance*cosine))
		}
		inner[i], outer[i] = at(radius-halfWidth(radius)), at(radius+halfWidth(radius))
	}
	c.radius = radius
	for y := range c.h {
		linalg.Differences(c.mean[y*c.w:][:c.w], c.deviation[y*c.w:], c.padded[y*c.stride:], inner[:], outer[:])
	}
}

// best returns the circle with the highest positive score for steps times sign. Its centre is not on the plane's border.
func (c *circles) best(sign float32) Blob {
	linalg.WeightedSum(c.scores, sign, c.mean, -evenness, c.deviation)
	clear(c.scores[:c.w])
	clear(c.scores[(c.h-1)*c.w:])
	for y := range c.h {
		c.scores[y*c.w], c.scores[(y+1)*c.w-1] = 0, 0
	}
	i := linalg.ArgMax(c.scores)
	if c.scores[i] <= 0 {
		return Blob{}
	}
	score := func(i int) float32 { return float32(sign*c.mean[i]) - float32(evenness*c.deviation[i]) }
	return Blob{
		Y: float32(i/c.w) + vertex(score(i-c.w), score(i), score(i+c.w)), X: float32(i%c.w) + vertex(score(i-1), score(i), score(i+1)),
		Radius: c.radius, Contrast: sign * c.mean[i], Score: score(i),
	}
}

// vertex returns where the parabola through three consecutive values peaks, within half a step of the middle one.
func vertex(before, middle, after float32) float32 {
	return min(max((after-before)/(2*max(middle-before+(middle-after), 1e-12)), -0.5), 0.5)
}
