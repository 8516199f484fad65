// Package distill reads clusters.safetensors: noised cluster means of each class in a public encoder's features. An
// image of a stored model is changed until its features point where a cluster's mean does (feature inversion:
// Mahendran and Vedaldi 2015, arXiv 1412.0035).
package distill

import (
	"math"

	"github.com/dploda/dploda/internal/device"
)

// Spec is the public shape of the clusters.
type Spec struct {
	Classes    int
	PerClass   int // clusters
	Dimensions int // of the encoder
	Channels   int // of the images
}

// An image's block is the direction of its features, a thumbnail, which has the colours that
// features overlook, and a constant that counts it.
const (
	thumbnailLength = 0.4 // at most
	countWeight     = 0.17

	thumbnailSide = 8
	// thumbnailContrast is the root mean square of the distance from grey, in [0, 1], beyond
	// which a thumbnail is toned down.
	thumbnailContrast = 0.3
)

func (s Spec) thumbnail() device.Shape {
	return device.Shape{C: s.Channels, H: thumbnailSide, W: thumbnailSide}
}

// thumbnailUnit returns the distance from black to white in a block's coordinates.
func (s Spec) thumbnailUnit() float64 {
	return thumbnailLength / thumbnailContrast / math.Sqrt(float64(s.thumbnail().Len()))
}

func (s Spec) block() int { return s.Dimensions + s.thumbnail().Len() + 1 }

// LeastCount returns the number of images above which a cluster stands clear of noise of such a
// standard deviation, by four of them.
func LeastCount(noise float64) float64 { return 4 * noise / countWeight }

// emphasis weighs whitened features. Whitening gives the last directions, which are faint textures,
// the weight of the first, which are shapes; this takes some of that back.
func emphasis(dimensions int) []float32 {
	const leading = 8 // directions that count about alike
	e := make([]float32, dimensions)
	for i := range e {
		e[i] = float32(1 / math.Sqrt(math.Sqrt(float64(i+leading))))
	}
	return e
}

// Clusters hold released values alone.
type Clusters struct {
	Spec
	sums  []float32 // blocks, by class and cluster
	noise float32   // the standard deviation of each
}

func (c *Clusters) sum(class, cluster int) []float32 {
	return c.sums[(class*c.PerClass+cluster)*c.block():][:c.block()]
}

func count(block []float32) float64 { return float64(block[len(block)-1]) / countWeight }
