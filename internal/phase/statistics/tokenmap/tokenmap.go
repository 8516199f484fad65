// Package tokenmap describes what lies where in an image: an encoder's patch tokens, projected to a few channels.
// A map is stored as its DCT, [vertical frequency][horizontal frequency][channel].
package tokenmap

import (
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/dct"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/statistics"
)

// Name is the key of a map among the blocks of an image's target (see sampler.Targeter).
const Name = "tokens"

// A Shape describes the map of a whole image.
type Shape struct {
	Layers   []int  `json:"layers"` // whose tokens are projected together
	Channels int    `json:"channels"`
	Grid     [2]int `json:"grid"` // rows and columns of tokens
}

// ShapeOf returns the map's shape for an encoder and an image. It has about the magnification of an average crop in
// steering.
func ShapeOf(encoder *vit.Model, image device.Shape) (s Shape) {
	const maxView, maxMagnification, maxChannels = 112, 8.0 / 3, 96
	for quarter := range 4 {
		s.Layers = append(s.Layers, max(1, encoder.Layers*(quarter+1)/4))
	}
	s.Layers, s.Channels = slices.Compact(s.Layers), min(maxChannels, encoder.Width)
	zoom := min(maxView/math.Sqrt(float64(image.H*image.W)), maxMagnification)
	for axis, length := range [2]int{image.H, image.W} {
		s.Grid[axis] = max(1, int(math.Round(zoom*float64(length)/float64(encoder.Patch))))
	}
	return s
}

// Valid checks a shape that was read from a file.
func (s Shape) Valid() bool {
	const maxChannels, maxGrid, maxLayers = 256, 64, 64
	return min(len(s.Layers), s.Channels, s.Grid[0], s.Grid[1]) >= 1 && len(s.Layers) <= maxLayers && s.Channels <= maxChannels && max(s.Grid[0], s.Grid[1]) <= maxGrid
}

// Len is the number of a map's values.
func (s Shape) Len() int { return s.Grid[0] * s.Grid[1] * s.Channels }

// WholeBox is the crop of a whole image.
func WholeBox(*draws.Stream) []float32 { return []float32{0, 0, 1, 1} }

// Transform appends the DCT of a whole image's tokens.
func (s Shape) Transform(g *statistics.Graph, tokens device.Value) device.Value {
	n, inverse := s.Grid[0]*s.Grid[1], dct.Cosines(s.Grid, WholeBox(nil), s.Grid)
	forward := make([]float32, n*n)
	for i, v := range inverse {
		forward[i%n*n+i/n] = v
	}
	return g.MixTokens(tokens, g.Constant("dct", forward, n, n))
}
