// Package steering is the processor's arithmetic for the ops that steer images. It takes one example at a
// time, and all results have the same bits on every machine. Each type serves one goroutine.
package steering

import (
	"iter"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/texture"
)

func floats(n int) []float32 { return make([]float32, n) }

// An Extractor computes texture statistics and their gradient.
type Extractor struct {
	layers []*layer
	// As arrays within the struct, these would not be aligned to cache lines.
	matrix, scratch []float32
}

// NewExtractor is for images of the pyramid's first level.
func NewExtractor(p *texture.Pyramid) *Extractor {
	e := &Extractor{matrix: floats(texture.WhiteningSize), scratch: floats(max(texture.WhiteningSize, kernel.GramScratchLen))}
	for i := range p.Levels {
		e.layers = append(e.layers, newLayer(newLevel(p, i)))
	}
	return e
}

// mapped yields the channels that have maps, each with its part of the statistics.
func (l *level) mapped(statistics []float32) iter.Seq2[int, []float32] {
	return func(yield func(int, []float32) bool) {
		size := l.Grid[0] * l.Grid[1]
		for i := range l.Maps() {
			if !yield(texture.MapChannel(i), statistics[l.MapsAt()+i*size:][:size]) {
				return
			}
		}
	}
}

// Describe computes and keeps the channels of an image from -1 to 1.
func (e *Extractor) Describe(image []float32) *Extractor {
	for i, a := range e.layers {
		if i > 0 {
			image = a.reduce.Apply(a.reduced, image)
		}
		a.filter(image)
		a.summarise()
		for c := range a.Channels - texture.InheritedAt {
			pooled := a.pool.Apply(a.feature(texture.InheritedAt+c), e.layers[i-1].feature(texture.MagnitudeAt+c))
			kernel.Combine(pooled, texture.InheritedGain, pooled, 0, pooled)
		}
	}
	return e
}

// Statistics writes those of the described image.
func (e *Extractor) Statistics(statistics, whitening []float32) {
	for i, a := range e.layers {
		gram := e.matrix[:a.Channels*a.Channels]
		kernel.Gram(gram, a.features, e.scratch, a.next, a.Channels, a.padded, a.stride)
		kernel.Combine(gram, 1/float32(a.area), gram, 0, gram)
		kernel.Congruence(gram, whitening[i*texture.WhiteningSize:], e.scratch, a.Channels, true)
		linalg.Pack(statistics[a.At:], gram, a.Channels)
		for j, at := range a.peaks {
			statistics[a.PeaksAt()+j] = texture.PeakWeight * a.features[at]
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

// Gradient returns that of the described image for that of its statistics. The next call overwrites it.
func (e *Extractor) Gradient(d, whitening []float32) []float32 {
	for i, a := range slices.Backward(e.layers) {
		n := a.Channels
		dGram, dPeaks := e.unpack(d[a.At:], n, math.Sqrt2/float32(a.area)), d[a.PeaksAt():]
		kernel.Congruence(dGram, whitening[i*texture.WhiteningSize:], e.scratch, n, false)
		kernel.Transpose(e.scratch, dGram, n, n)
		positions := [2]int{texture.PositionAt, min(n, texture.InheritedAt)} // have no gradient
		kernel.MixRows(a.gradient[a.margin:], e.scratch, a.features, a.next, n, a.padded, a.stride, positions)
		for j, at := range a.peaks {
			a.gradient[a.margin+at] += float32(texture.PeakWeight * dPeaks[j])
		}
		for c, values := range a.mapped(d) {
			a.maps.Adjoint.Add(a.dFeature(c), values)
		}
		if i+1 == len(e.layers) {
			clear(a.dImage)
		} else {
			coarser := e.layers[i+1]
			coarser.reduce.Adjoint.Apply(a.dImage, coarser.dImage)
			for c := range coarser.Channels - texture.InheritedAt {
				kernel.AddScaled(a.dFeature(texture.MagnitudeAt+c), texture.InheritedGain, coarser.pool.Adjoint.Apply(a.sum, coarser.dFeature(texture.InheritedAt+c)))
			}
		}
		a.backward()
	}
	return e.layers[0].dImage
}
