package region

import (
	"fmt"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/fmath"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/statistics"
)

// A featureMap gives each cell of a crop a token: the responses of fixed filters at one scale, or the encoder's layers.
// Its values lie by [layer][token][feature].
type featureMap struct {
	name   string
	grid   [2]int
	width  int
	layers []int      // of the encoder; one for the filters
	zoom   [2]float32 // the sides of the filters' crop
	at     int        // its first feature among those of all maps
}

func (f featureMap) dim() int    { return len(f.layers) * f.width }
func (f featureMap) tokens() int { return f.grid[0] * f.grid[1] }

func (f featureMap) layerName(what string, layer int) string {
	return fmt.Sprint(f.name, ".", what, layer)
}

// encoded reports whether the map is the encoder's.
func (f featureMap) encoded() bool { return f.zoom == [2]float32{} }

// The filters read squares of patch pixels, and at most maxGrid of them along a side, so their time does not grow with the image.
const patch, maxGrid, filterCount = 4, 16, 64

// featureMaps are the encoder's, or else the filters' from the finest scale on. Beside the encoder, filters leave a mottle that a
// segmenter takes for the mark of a region.
func (s settings) featureMaps() (maps []featureMap) {
	if e := s.Encoder; e != nil {
		return []featureMap{{name: "regions.encoder", grid: s.Grid, width: e.Width, layers: e.Layers[min(1, len(e.Layers)-1):]}}
	}
	const maxScale = 4
	at := 0
	for scale := 1; scale == 1 || scale <= maxScale && min(s.Image[1], s.Image[2]) >= 4*patch*scale; scale *= 2 {
		f := featureMap{name: fmt.Sprint("regions.", scale), width: filterCount, layers: []int{0}, at: at}
		for axis, side := range s.Image[1:] { // a cell less than would fit, so that crops vary
			f.grid[axis] = min(max(side/(scale*patch)-1, 1), maxGrid)
			f.zoom[axis] = min(float32(f.grid[axis]*patch*scale)/float32(side), 1)
		}
		maps, at = append(maps, f), at+f.dim()
	}
	return maps
}

// filters are random band-pass filters and thresholds of colour, as weights of a patch.
type filters struct{ weights, biases []float32 }

func newFilters(channels int) filters {
	const tones = 20
	random, width := draws.New(draws.SeedKey(0, name)).Stream(0, 0, draws.Init), device.PatchWidth(channels, patch)
	f := filters{make([]float32, filterCount*width), make([]float32, filterCount)}
	for i, weights := range rows(f.weights, width) {
		colour, taps := []float32{1, 1, 1}[:channels], slices.Repeat([]float32{1}, patch*patch)
		gain, threshold := float32(3), random.Uniform(-0.9, 0.7)
		if channels > 1 && i%2 == 1 && (i < tones || i%4 == 1) {
			random.Normals(colour)
			linalg.AddScaled(colour, -linalg.Sum(colour)/3, []float32{1, 1, 1})
			gain, threshold = 6, random.Uniform(-0.25, 0.25)
		}
		if i < tones {
			f.biases[i], gain = -gain*float32(threshold), gain/patch
		} else {
			sin, cos := fmath.SinCos(math.Pi * 0.618 * float64(i))
			frequency, phase := random.Uniform(0.6, 2.6), random.Uniform(0, 2*math.Pi)
			for j := range taps {
				wave, _ := fmath.SinCos(phase + float64(frequency*(float64(sin*float64(j/patch))+float64(cos*float64(j%patch)))))
				taps[j] = float32(wave)
			}
			linalg.AddScaled(taps, -linalg.Sum(taps)/(patch*patch), slices.Repeat([]float32{1}, len(taps)))
			gain *= linalg.Exp(float32(random.Uniform(0, 2)))
		}
		for c, v := range colour {
			copy(weights[c*len(taps):], linalg.Scaled(gain*v/linalg.Norm(taps)/linalg.Norm(colour)/linalg.Sqrt(float32(channels)), taps))
		}
	}
	return f
}

// filtered appends the tokens of each of the filters' maps.
func (m *model) filtered(g *statistics.Graph) (tokens []device.Value) {
	weights := g.Constant("regions.filters", m.filters.weights, filterCount, len(m.filters.weights)/filterCount)
	biases := g.Constant("regions.biases", m.filters.biases, filterCount)
	for _, f := range m.maps {
		crop := g.Crop(g.Image, g.Input(f.name+".box", device.Shape{C: 4, H: 1, W: 1}), patch*f.grid[0], patch*f.grid[1])
		tokens = append(tokens, g.Tanh(g.ReLU(g.Dense(g.Patches(crop, patch, 0), weights, biases, device.NoValue))))
	}
	return tokens
}

// layerTokens returns the patch tokens of each layer in the encoder's map.
func (m *model) layerTokens(net *vit.Network) (tokens []device.Value) {
	for _, layer := range m.maps[0].layers {
		tokens = append(tokens, net.PatchTokens(layer))
	}
	return tokens
}

func concat(g *statistics.Graph, values []device.Value) device.Value {
	all := values[0]
	for _, v := range values[1:] {
		all = g.Concat(all, v)
	}
	return all
}

// crop draws a box for the filters, at whole pixels. Three times in four it holds a point of an object.
func (f featureMap) crop(objects []regions.Object, image device.Shape, random *draws.Stream) []float32 {
	box := []float32{float32(random.Float64()) * (1 - f.zoom[0]), float32(random.Float64()) * (1 - f.zoom[1]), f.zoom[0], f.zoom[1]}
	if len(objects) > 0 && random.Intn(4) > 0 && max(f.zoom[0], f.zoom[1]) <= 0.75 {
		box = statistics.Around(statistics.AnyObject(objects, random).Box, f.zoom, random)
	}
	for axis, side := range [2]float32{float32(image.H), float32(image.W)} {
		box[axis] = float32(int(float32(box[axis]*side)+0.5)) / side
	}
	return box
}
