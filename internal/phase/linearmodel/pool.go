package linearmodel

import (
	"slices"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// Planes is the number of planes that the model tells apart.
func (s Settings) Planes() int {
	if s.ByPlane {
		return codec.PlaneCount
	}
	return 1
}

// Dim is the number of a study's features: the encoder's, for each plane.
func (s Settings) Dim() int { return s.Planes() * s.Encoder.Dim() }

// A Pool makes a study's features of those of its images: each plane's mean, side by side. A plane without images has zeros.
type Pool struct {
	sums   []float32
	counts []int // of each plane's images
	images int
}

// NewPool returns an empty pool.
func (s Settings) NewPool() *Pool {
	return &Pool{sums: make([]float32, s.Dim()), counts: make([]int, s.Planes())}
}

// Add takes the features of an image.
func (p *Pool) Add(plane codec.Plane, features []float32) {
	place := min(int(plane), len(p.counts)-1)
	linalg.AddScaled(p.sums[place*len(features):][:len(features)], 1, features)
	p.counts[place]++
	p.images++
}

// Images is the number of images that were added.
func (p *Pool) Images() int { return p.images }

// Mean returns the study's features, in the pool's own memory. Only Clear may follow.
func (p *Pool) Mean() []float32 {
	dim := len(p.sums) / len(p.counts)
	for place, count := range p.counts {
		linalg.Scale(p.sums[place*dim:][:dim], 1/float32(max(count, 1)))
	}
	return p.sums
}

// Clear empties the pool.
func (p *Pool) Clear() {
	clear(p.sums)
	clear(p.counts)
	p.images = 0
}

// Centred subtracts the centre from a study's features in place. A plane without images keeps its zeros.
func (m *Model) Centred(features []float32) []float32 {
	dim := m.Encoder.Dim()
	for first := 0; first < len(features); first += dim {
		if plane := features[first:][:dim]; !isZero(plane) {
			linalg.AddScaled(plane, -1, m.Centre[first:][:dim])
		}
	}
	return features
}

// Input centres a study's features in place, and scales them to a norm of at most 1, of which each layer of each plane
// gets an equal part.
func (m *Model) Input(features []float32) []float32 {
	parts := float32(len(features) / m.Encoder.Width)
	for layer := range slices.Chunk(m.Centred(features), m.Encoder.Width) {
		if !isZero(layer) {
			linalg.Scale(layer, 1/(linalg.Norm(layer)*linalg.Sqrt(parts)))
		}
	}
	return features
}

func isZero(values []float32) bool {
	return !slices.ContainsFunc(values, func(v float32) bool { return v != 0 })
}
