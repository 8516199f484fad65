package encoder

import (
	"math"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/numeric/fmath"
	"github.com/dploda/dploda/internal/safetensors"
)

// edges is the architecture that nobody trains: rectified Morlet wavelets, averaged over a grid
// of cells. It keeps where things are, which the means of a ResNet do not, and on small grey
// images a linear classifier of such features is as good as a network under differential
// privacy (Tramèr, Boneh 2021, arXiv 2011.11660).
const edges = "edges"

const (
	orientations = 6
	waveletSide  = 5
	cellsASide   = 7
	// brightness weighs the image itself against the wavelets' responses, which are small.
	brightness = 1.0 / 16
)

// Edges is that network for grey images, which are scaled to a side.
func Edges(side int) (*Network, error) {
	const taps = waveletSide * waveletSide
	filters := make([]float32, taps)
	filters[taps/2] = brightness
	for o := range orientations {
		for quarter := range 4 {
			filters = append(filters, morlet(math.Pi*float64(o)/orientations, float64(math.Pi/2*float64(quarter)))...)
		}
	}
	channels := len(filters) / taps
	n := &Network{
		Architecture: edges, Name: "oriented edges", Input: device.Shape{C: 1, H: side, W: side}, mean: []float32{0}, std: []float32{1},
		weights: map[string]safetensors.Tensor{
			"wavelets.weight": {Dims: []int{channels, 1, waveletSide, waveletSide}, Data: filters},
			"wavelets.bias":   {Dims: []int{channels}, Data: make([]float32, channels)},
		},
	}
	return n, n.check()
}

func edgeLayers(g *graph, x device.Value) device.Value { return g.ReLU(g.conv(x, "wavelets", 1)) }

// morlet is a plane wave under a Gaussian that is twice as wide along the wave's crests, less
// what makes it blind to a constant.
func morlet(angle, phase float64) []float32 {
	const width, frequency = 0.8, 0.75 * math.Pi
	var window, wave [waveletSide * waveletSide]float64
	var mass, response float64
	sin, cos := fmath.SinCos(angle)
	for i := range window {
		x, y := float64(i%waveletSide-waveletSide/2), float64(i/waveletSide-waveletSide/2)
		across, along := float64(x*cos)+float64(y*sin), (float64(y*cos)-float64(x*sin))/2
		window[i] = fmath.Exp(-(float64(across*across) + float64(along*along)) / (2 * width * width))
		_, wave[i] = fmath.SinCos(float64(frequency*across) + phase)
		mass, response = mass+window[i], response+float64(window[i]*wave[i])
	}
	filter := make([]float32, len(window))
	for i := range filter {
		filter[i] = float32(window[i] / mass * (wave[i] - response/mass))
	}
	return filter
}
