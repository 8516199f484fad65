package texture

import (
	"math"
	"slices"
	"sync"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/numeric/fmath"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// KernelSide gives grey and colour filters about as many taps.
func KernelSide(channels int) int { return map[int]int{1: 5, 3: 3}[channels] }

// FilterDims returns the shape of the weights from Filters.
func FilterDims(channels int) []int {
	return []int{Responses, channels, KernelSide(channels), KernelSide(channels)}
}

// Filters returns the weights and biases of the convolution at each level. The first are band-pass filters:
// edges and lines in four orientations, a checkerboard, a spot, and then spots and edges of both chromas or,
// for grey images, further luma filters. The rest are tones, which read one pixel.
func Filters(channels int) (weights, biases []float32) {
	colours := [][]float32{{1}}
	if channels == 3 {
		colours = [][]float32{{1.0 / 3, 1.0 / 3, 1.0 / 3}, {1, 0, -1}, {0.5, -1, 0.5}}
	}
	side := KernelSide(channels)
	add := func(colour, taps []float32, bias float32) {
		for _, c := range colour {
			weights = append(weights, linalg.Scaled(c, taps)...)
		}
		biases = append(biases, bias)
	}
	// bandPass is a pattern under a Gaussian window, without a mean, turned by so many sixteenths of a circle.
	bandPass := func(colour []float32, turn int, across, along float32, pattern func(p, q float32) float32) {
		taps, window := make([]float32, side*side), make([]float32, side*side)
		sin, cos := fmath.SinCos(float64(turn) * math.Pi / 8)
		for i := range taps {
			x, y := float64(i%side-side/2), float64(i/side-side/2)
			p, q := float32(x*cos)+float32(y*sin), float32(y*cos)-float32(x*sin)
			window[i] = linalg.Exp(-p*p/(2*across*across) - q*q/(2*along*along))
			taps[i] = window[i] * pattern(p, q)
		}
		kernel.AddScaled(taps, -linalg.Sum(taps)/linalg.Sum(window), window)
		add(colour, linalg.Scaled(1/linalg.Norm(taps), taps), 0)
	}
	cosine := func(x float32) float32 {
		_, cos := fmath.SinCos(float64(x))
		return float32(cos)
	}
	edge := func(p, _ float32) float32 { return p }
	line := func(p, _ float32) float32 { return cosine(2.2 * p) }
	spot := func(p, q float32) float32 { return -float32(p*p) - float32(q*q) }
	for turn := 0; turn < 8; turn += 2 {
		bandPass(colours[0], turn, 0.8, 1.4, edge)
		bandPass(colours[0], turn, 0.8, 1.4, line)
	}
	bandPass(colours[0], 0, 0.7, 0.7, func(p, q float32) float32 { return cosine(math.Pi * (p + q)) })
	for _, colour := range colours {
		bandPass(colour, 0, 0.9, 0.9, spot)
	}
	for _, colour := range colours[1:] {
		bandPass(colour, 0, 0.7, 0.7, edge)
		bandPass(colour, 4, 0.7, 0.7, edge)
	}
	// A tone is weights of the colours, and a bias.
	table := [Tones][]float32{{1, 0, 0, 0}, {0, 1, 0, 0}, {0, 0, 1, 0}, {1, 0, 0, 0.1}, {0.3, 1.2, 0, -0.1}, {-0.3, 0, 1.5, -0.05}}
	if channels == 1 {
		for turn := 0; turn < 4; turn += 2 {
			bandPass(colours[0], turn, 1.2, 1.2, func(p, q float32) float32 { return p * q })
		}
		for turn := 0; turn < 8; turn += 2 {
			bandPass(colours[0], turn, 0.8, 1.4, func(p, q float32) float32 { return q * line(p, q) })
		}
		table = [Tones][]float32{{0.7, 0}, {0.7, 0}, {0.7, 0.85 * 0.7}, {0.7, 0.45 * 0.7}, {0.7, -0.35 * 0.7}, {0.7, -0.7 * 0.7}}
	}
	centre := make([]float32, side*side)
	centre[len(centre)/2] = 1
	for _, tone := range table {
		add(linalg.Combine(slices.Concat(colours...), tone[:channels]), centre, tone[channels])
	}
	return weights, biases
}

// PositionPlanes are the channels that say where a pixel lies. Those that every level has depend only on its distance from the middle.
// Its callers share them, and must not change them.
func PositionPlanes(h, w int) []float32 {
	if known, ok := positionPlanes.Load([2]int{h, w}); ok {
		return known.([]float32)
	}
	planes := make([]float32, (positions+morePositions)*h*w)
	for i := range h * w {
		y, x := float32(2*(i/w)+1-h)/float32(h), float32(2*(i%w)+1-w)/float32(w)
		xx, yy := float32(x*x), float32(y*y)
		for c, v := range [...]float32{
			0.5, linalg.Exp(-1.5*(xx+yy)) - 0.5, linalg.Exp(-6*(xx+yy)) - 0.15, linalg.Exp(-20 * (xx + yy)),
			y / 2, x / 2, (xx - yy) / 2,
		} {
			planes[c*h*w+i] = v
		}
	}
	positionPlanes.Store([2]int{h, w}, planes)
	return planes
}

// positionPlanes caches PositionPlanes by their size, since a GPU asks for them in every plan of every list.
var positionPlanes sync.Map
