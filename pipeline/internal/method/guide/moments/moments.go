// Package moments computes an image's texture statistics, and their gradient. At each level of a pyramid,
// fixed filters describe every pixel by some channels. The statistics are the whitened Gram matrix of these
// channels (as in Gatys et al. 2015, without a trained network), the extremes of some, and coarse maps of
// the oriented ones. All results have the same bits on every machine.
package moments

import (
	"iter"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/numeric/linalg"
)

const (
	mapSide  = 8
	oriented = 8 // the first bands, whose signed values and magnitudes are mapped

	// Standard deviations in the pixels of the result.
	reduceBlur, poolBlur, mapBlur = 0.35, 0.6, 0.4
)

// Depth says how many statistics a thumbnail has.
type Depth struct {
	Levels int `json:"levels"` // from its own size down
	Mapped int `json:"mapped"` // the first of these, which have maps
}

// A Pyramid is the geometry of the statistics. Goroutines may share it.
type Pyramid struct {
	Image, Thumbnail device.Shape
	Dim              int     // the number of statistics
	Blocks           []Block // from the finest level on
	levels           []*level
	thumbnail        int // its level
}

// A Block is a level's statistics of one kind.
type Block struct {
	Kind     Kind
	From, To int
	Side     int // of a Gram matrix, else 0
	Level    int
}

// Kind is that of a Block.
type Kind int

// The kinds.
const (
	Gram  Kind = iota // a packed matrix
	Peaks             // the least and the greatest value of each of some channels
	Maps
)

// Weight is how much more than others each of the block's statistics should count.
func (b Block) Weight() float32 { return [...]float32{Gram: 1, Peaks: peakWeight, Maps: 1}[b.Kind] }

// WhiteningSize is the room for a level's whitening matrix.
const WhiteningSize = wide * wide

// New halves the image until the thumbnail is next. The statistics of the thumbnail's levels do not depend
// on finer ones, so a thumbnail can be steered before it is enlarged.
func New(image device.Shape, thumbnail [2]int, depth Depth, weights, biases []float32) *Pyramid {
	p := &Pyramid{Image: image, Thumbnail: device.Shape{C: image.C, H: thumbnail[0], W: thumbnail[1]}}
	halved := func(s device.Shape) device.Shape { return device.Shape{C: s.C, H: (s.H + 1) / 2, W: (s.W + 1) / 2} }
	var shapes []device.Shape
	for s := image; s != p.Thumbnail && (s == image || s.Len() >= 2*p.Thumbnail.Len()); s = halved(s) {
		shapes = append(shapes, s)
	}
	p.thumbnail = len(shapes)
	for s := p.Thumbnail; len(shapes) < p.thumbnail+depth.Levels; s = halved(s) {
		shapes = append(shapes, s)
	}
	for i, s := range shapes {
		channels := wide
		if i == 0 || i == p.thumbnail {
			channels = narrow
		}
		l := newLevel(s, channels, weights, biases)
		if i > 0 {
			l.reduce, l.pool = NewBlur(p.levels[i-1].size(), l.size(), reduceBlur), NewBlur(p.levels[i-1].size(), l.size(), poolBlur)
		}
		l.at, p.levels = p.Dim, append(p.levels, l)
		p.addBlock(Gram, linalg.Triangle(channels), channels)
		p.addBlock(Peaks, peaks, 0)
		if i >= p.thumbnail && i < p.thumbnail+depth.Mapped {
			grid := [2]int{min(s.H, mapSide), min(s.W, mapSide)}
			l.maps, l.mapSize = new(NewBlur(l.size(), grid, mapBlur)), grid[0]*grid[1]
			p.addBlock(Maps, 2*oriented*l.mapSize, 0)
		}
	}
	return p
}

func (p *Pyramid) addBlock(kind Kind, size, side int) {
	p.Blocks = append(p.Blocks, Block{From: p.Dim, To: p.Dim + size, Side: side, Kind: kind, Level: len(p.levels) - 1})
	p.Dim += size
}

// Levels is their number.
func (p *Pyramid) Levels() int { return len(p.levels) }

// An Extractor computes the statistics of images of one size, on one goroutine.
type Extractor struct {
	From      int // the first statistic that it computes
	layers    []*layer
	whitening []float32 // [level][WhiteningSize], of its own levels
	// As arrays within the struct, these would not be aligned to cache lines.
	matrix, scratch []float32
}

// Extractor is for images or for thumbnails. It reads whitening, a symmetric matrix for each level, at every call.
func (p *Pyramid) Extractor(shape device.Shape, whitening []float32) *Extractor {
	first := 0
	if shape == p.Thumbnail {
		first = p.thumbnail
	}
	e := &Extractor{From: p.levels[first].at, whitening: whitening[first*WhiteningSize:]}
	e.matrix, e.scratch = make([]float32, WhiteningSize), make([]float32, max(2*WhiteningSize, kernel.GramScratchLen))
	for _, l := range p.levels[first:] {
		e.layers = append(e.layers, l.newLayer())
	}
	return e
}

// Congruence replaces a matrix m of side n by w m w. scratch has room for two matrices.
func Congruence(m, w, scratch []float32, n int) {
	half, scratch := scratch[:n*n], scratch[n*n:]
	clear(half)
	kernel.AddProduct(half, w, m, scratch, n, n, n)
	clear(m)
	kernel.AddProduct(m, half, w, scratch, n, n, n)
}

// mapped yields the channels that have maps, each with its part of the statistics.
func (l *level) mapped(statistics []float32) iter.Seq2[int, []float32] {
	return func(yield func(int, []float32) bool) {
		maps := statistics[l.at+linalg.Triangle(l.channels)+peaks:]
		for i := 0; l.maps != nil && i < 2*oriented && yield(i/oriented*magnitudeAt+i%oriented, maps[i*l.mapSize:][:l.mapSize]); i++ {
		}
	}
}

// describe computes the channels of every level.
func (e *Extractor) describe(image []float32) {
	copy(e.layers[0].image, image)
	for i, a := range e.layers {
		if i > 0 {
			a.reduce.Apply(a.image, e.layers[i-1].image)
		}
		a.forward()
		for c := range a.channels - inheritedAt {
			pooled := a.pool.Apply(a.feature(inheritedAt+c), e.layers[i-1].feature(magnitudeAt+c))
			kernel.Combine(pooled, inheritedGain, pooled, 0, pooled)
		}
	}
}

// Statistics writes those of an image from -1 to 1.
func (e *Extractor) Statistics(statistics, image []float32) {
	e.describe(image)
	for i, a := range e.layers {
		gram := e.matrix[:a.channels*a.channels]
		kernel.Gram(gram, a.features, e.scratch, a.channels, a.padded, a.stride)
		kernel.Combine(gram, 1/float32(a.area), gram, 0, gram)
		Congruence(gram, e.whitening[i*WhiteningSize:], e.scratch, a.channels)
		linalg.Pack(statistics[a.at:], gram, a.channels)
		for j, at := range a.extremes() {
			statistics[a.at+linalg.Triangle(a.channels)+j] = peakWeight * a.features[at]
		}
		for c, values := range a.mapped(statistics) {
			a.maps.Apply(values, a.feature(c))
		}
	}
}

// unpack is linalg.Unpack times √2·scale, vectorised for a side that is a multiple of 16.
func (e *Extractor) unpack(packed []float32, n int, scale float32) []float32 {
	m, upper := e.matrix[:n*n], e.scratch[:n*n]
	clear(upper)
	for i := range n {
		packed = packed[copy(upper[i*n+i:(i+1)*n], packed):]
	}
	kernel.Transpose(m, upper, n, n)
	kernel.Combine(m, scale, m, scale, upper)
	for i := 0; i < n*n; i += n + 1 {
		m[i] = scale * upper[i] * math.Sqrt2
	}
	return m
}

// Gradient returns that of an image for that of its statistics. The next call overwrites it.
func (e *Extractor) Gradient(image, d []float32) []float32 {
	e.describe(image) // cheaper than keeping a cohort's channels outside the cache
	for i, a := range slices.Backward(e.layers) {
		n := a.channels
		dGram, dPeaks := e.unpack(d[a.at:], n, math.Sqrt2/float32(a.area)), d[a.at+linalg.Triangle(n):]
		Congruence(dGram, e.whitening[i*WhiteningSize:], e.scratch, n)
		kernel.PackPointwise(e.scratch, dGram, n)
		kernel.Conv(a.gradient[a.margin:], a.features, e.scratch, nil, a.mix, false)
		for j, at := range a.extremes() {
			a.gradient[a.margin+at] += float32(peakWeight * dPeaks[j])
		}
		for c, values := range a.mapped(d) {
			kernel.AddScaled(a.dFeature(c), 1, a.maps.adjoint.Apply(a.sum, values))
		}
		if clear(a.dImage); i+1 < len(e.layers) {
			coarser := e.layers[i+1]
			coarser.reduce.adjoint.Apply(a.dImage, coarser.dImage)
			for c := range coarser.channels - inheritedAt {
				kernel.AddScaled(a.dFeature(magnitudeAt+c), inheritedGain, coarser.pool.adjoint.Apply(a.sum, coarser.dFeature(inheritedAt+c)))
			}
		}
		a.backward()
	}
	return e.layers[0].dImage
}
