// Package finding learns and draws what lies elsewhere in each image of a class, such as a tumour, so that no mean shows it.
// It works on terms: the DCT of a thumbnail, and then that of a map of tokens. Stored mixtures depend on its bits.
package finding

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/dct"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/statistics/tokenmap"
)

// A Shape is that of the terms.
type Shape struct {
	Image device.Shape
	Map   tokenmap.Shape
}

// Len is the number of a finding's values. It is a Gaussian bump, and has a token, a colour, and the mean and the range of its place.
func (s Shape) Len() int { return s.Map.Channels + s.Image.C + 4 }

// bumpWidth of a side is a bump's standard deviation, and at least minBumpCells of a grid. Source: trials on brain MRI.
const bumpWidth, minBumpCells = 0.07, 0.55

// bump is the DCT of a Gaussian of height 1 on a grid, less its mean. A place is from -1 to 1.
func bump(grid [2]int, place [2]float32) (terms []float32) {
	var axes [2][]float32
	for axis, n := range grid {
		heights, width := make([]float32, n), max(bumpWidth*float32(n), minBumpCells)
		for i := range heights {
			z := (float32(i) + 0.5 - float32((place[axis]+1)*float32(n)/2)) / width
			heights[i] = linalg.Exp(max(-z*z/2, -30))
		}
		axes[axis] = linalg.Apply(dct.Matrix(n), heights)
	}
	for _, v := range axes[0] {
		terms = append(terms, linalg.Scaled(v, axes[1])...)
	}
	terms[0] = 0
	return terms
}

// Add draws a place, and adds a class's finding to a sample's terms.
func (s Shape) Add(terms, findings []float32, class int, random *draws.Stream) {
	channels, image := s.Map.Channels, s.Image
	finding := findings[class*s.Len():][:s.Len()]
	token, colour, places := finding[:channels], finding[channels:][:image.C], finding[channels+image.C:]
	var place [2]float32
	for axis := range place {
		place[axis] = places[axis] + float32(places[2+axis]*float32(random.Uniform(-1, 1)))
	}
	plane := bump([2]int{image.H, image.W}, place)
	for c, height := range colour {
		linalg.AddScaled(terms[c*len(plane):][:len(plane)], height, plane)
	}
	for i, v := range bump(s.Map.Grid, place) {
		linalg.AddScaled(terms[image.Len()+i*channels:][:channels], v, token)
	}
}
