// Package blob learns and draws a compact spot that the images of one class have, each at another place, such as a
// nodule. It works on images of the full size, from -1 to 1. See docs/method.md.
package blob

import (
	"cmp"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/phase/statistics"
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

// Detector is the statistics.Network that measures an image's circles.
type Detector struct{}

// Record implements statistics.Network.
func (Detector) Record(g *statistics.Graph) device.Value {
	s := g.Shape(g.Image)
	search := device.BlobSearch{Planes: opponents[s.C], Evenness: evenness}
	for scale := range scales(s) {
		search.Circles = append(search.Circles, circle(radiusAt(float32(scale))))
	}
	return g.Blobs(g.Image, search)
}

// Augment implements statistics.Network. Blobs are sought in the image as it is.
func (Detector) Augment(device.Stream, int, statistics.Example) error { return nil }

// Best takes a Detector's vector. It returns the best blob of each band, among the bright and among the dark ones of
// each opponent channel.
func Best(vector []float32, s device.Shape) (blobs []Blob) {
	for channel := range slices.Chunk(vector, len(vector)/s.C) {
		for sign := range 2 {
			byScale := make([]Blob, scales(s))
			for scale := range byScale {
				v := channel[(2*scale+sign)*device.BlobValues:]
				byScale[scale] = Blob{Y: v[0], X: v[1], Radius: radiusAt(float32(scale)), Contrast: v[2], Score: v[3]}
			}
			for first := range len(byScale) - bandScales + 1 {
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

// circle returns a probe across a circle for each direction.
func circle(radius float32) (probes []device.Probe) {
	const n = len(cosines)
	halfWidth := max(1.2, radius/5)
	for i, cosine := range cosines {
		at := func(distance float32) [2]int32 {
			return [2]int32{int32(round(distance * cosines[(i+n/4)%n])), int32(round(distance * cosine))}
		}
		probes = append(probes, device.Probe{Inner: at(radius - halfWidth), Outer: at(radius + halfWidth)})
	}
	return probes
}
