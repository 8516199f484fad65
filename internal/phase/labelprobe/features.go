package labelprobe

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/resample"
	"github.com/dploda/dploda/internal/nn/draws"
)

// At each of three scales, the absolute responses of 3x3 filters are averaged over a grid of cells.
const (
	filters    = 32
	grid       = 3
	dimensions = len(cellSides) * grid * grid * filters
)

var cellSides = [...]int{20, 10, 4}

// An extractor computes random convolutional features, with the same bits on every processor. They
// need no training, and no link of the sampling chain has steered the images by them.
type extractor []scale

type scale struct {
	*resample.Scaler           // from the scale before
	weights          []float32 // [filters][channels·3·3 + 1]
}

func newExtractor(shape device.Shape) (e extractor) {
	random := draws.New(draws.SeedKey(0, "label probe")).Stream(0, 0, draws.Init)
	for _, side := range cellSides {
		s := scale{resample.New(shape, grid*side+2, grid*side+2), make([]float32, (1+9*shape.C)*filters)}
		for i := range s.weights {
			s.weights[i] = float32(random.Normal())
		}
		e, shape = append(e, s), s.To
	}
	return e
}

func (e extractor) features(pixels []uint8) []float32 {
	features, image := make([]float32, dimensions), make([]float32, len(pixels))
	linalg.Levels(image, pixels)
	for i, s := range e {
		scaled := make([]float32, s.To.Len())
		resample.Scale(s.Scaler, scaled, image)
		image = scaled
		s.pool(features[i*grid*grid*filters:], image, cellSides[i])
	}
	for i, v := range features {
		features[i] = linalg.Sqrt(v)
	}
	return features
}

// pool convolves one row at a time, padded to whole vectors.
func (s scale) pool(cells, image []float32, side int) {
	width, padded, taps := s.To.W, (grid*side+15)/16*16, len(s.weights)/filters
	shifted, responses, columns := make([]float32, taps*padded), make([]float32, filters*padded), make([]float32, grid*filters*padded)
	linalg.Fill(shifted, linalg.Sqrt(float32(s.To.C))) // the last row stays, as the input of the bias
	for y := range grid * side {
		for tap := range taps - 1 {
			channel, dy, dx := tap/9, tap/3%3, tap%3
			copy(shifted[tap*padded:][:grid*side], image[(channel*width+y+dy)*width+dx:])
		}
		clear(responses)
		for f := range filters {
			linalg.AddRows(responses[f*padded:][:padded], s.weights[f*taps:][:taps], shifted)
		}
		linalg.Rectify(responses)
		linalg.AddScaled(columns[y/side*len(responses):][:len(responses)], 1/float32(side*side), responses)
	}
	for i := range grid * filters * grid {
		for _, v := range columns[i/grid*padded+i%grid*side:][:side] {
			cells[i] += v
		}
	}
}
