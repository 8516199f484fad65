package cuda

import (
	"iter"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
	"github.com/dploda/dploda/internal/device/texture"
)

// levelArgs are Level of kernels/texture.cuh.
type levelArgs struct {
	image, features, matrices, statistics, dImage, dFeatures     planesArgs
	weights, biases, positions, whitening                        driver.Address
	colours, side, height, width, channels, parts, accumulate, _ int32
}

// A level is the memory of one resolution of a pyramid.
type level struct {
	texture.Level
	image, features, matrices, statistics, dImage, dFeatures planes
	weights, biases, positions                               int64 // tables
	whitening                                                device.ParamID
	index                                                    int
	accumulate                                               bool // to dImage
}

const (
	// gramPixels are summed by one block. The order of the sum follows from the image's size alone.
	gramPixels = 1024
	// matricesSharedBytes hold two of the widest matrices, with a number more in each row.
	matricesSharedBytes = 2 * 4 * 64 * 65
	globalChannels      = texture.Globals + texture.Anisotropies
)

func (l *level) area() int { return l.Size[0] * l.Size[1] }

func (l *level) of(s *stream) levelArgs {
	return levelArgs{
		l.image.of(s), l.features.of(s), l.matrices.of(s), l.statistics.of(s), l.dImage.of(s), l.dFeatures.of(s),
		s.table(l.weights), s.table(l.biases), s.table(l.positions), s.raw(l.whitening) + driver.Address(4*l.index*texture.WhiteningSize),
		int32(l.image.C), int32(texture.KernelSide(l.image.C)), int32(l.Size[0]), int32(l.Size[1]), int32(l.Channels), int32(l.matrices.C), flag(l.accumulate), 0,
	}
}

// maps yields the first channel of each run that has maps, with its part of the statistics.
func (l *level) maps() iter.Seq2[int, planes] {
	return func(yield func(int, planes) bool) {
		size := l.Grid[0] * l.Grid[1]
		for i := 0; i < l.Maps(); i += texture.Oriented {
			if !yield(texture.MapChannel(i), l.statistics.channels(l.MapsAt()-l.At+i*size, texture.Oriented*size).reshaped(l.Grid)) {
				return
			}
		}
	}
}

func (l *level) inherits() bool { return l.Channels > texture.InheritedAt }

// The channels that a level inherits, and those of the finer level from which it does.
func inherited(features planes) planes {
	return features.channels(texture.InheritedAt, texture.Inherited)
}
func bequeathed(features planes) planes {
	return features.channels(texture.MagnitudeAt, texture.Inherited)
}

// describe computes the channels of every level. statistics may be their gradient.
func (w *workspace) describe(p *texture.Pyramid, whitening device.ParamID, x, statistics device.Value) (levels []*level) {
	weights, biases := w.store.table(asBytes(p.Weights)), w.store.table(asBytes(p.Biases))
	for i, of := range p.Levels {
		height, width := of.Size[0], of.Size[1]
		l := &level{
			Level: of, index: i, image: w.planes(x), statistics: w.planes(statistics).channels(of.At, p.Dim-of.At),
			features: w.reserve(device.Shape{C: of.Channels, H: height, W: width}),
			matrices: w.reserve(device.Shape{C: (height*width + gramPixels - 1) / gramPixels, H: of.Channels, W: of.Channels}),
			weights:  weights, biases: biases, positions: w.store.table(asBytes(texture.PositionPlanes(height, width))), whitening: whitening,
		}
		if i > 0 {
			l.image = w.reserve(device.Shape{C: p.Colours, H: height, W: width})
			w.blur(l.image, levels[i-1].image, texture.ReduceBlur, 1, false)
		}
		enqueue(w, "texture_features", blocksFor(l.area()), 0, l.of)
		enqueue(w, "texture_means", globalChannels, blockSharedBytes, l.of)
		if l.inherits() {
			w.blur(inherited(l.features), bequeathed(levels[i-1].features), texture.PoolBlur, texture.InheritedGain, false)
		}
		levels = append(levels, l)
	}
	return levels
}

func (w *workspace) texture(o *device.Texture) {
	for _, l := range w.describe(o.Pyramid, o.Whitening, o.X, o.Y) {
		enqueue(w, "texture_gram", l.matrices.C, matricesSharedBytes, l.of)
		enqueue(w, "texture_whiten", 1, matricesSharedBytes, l.of)
		enqueue(w, "texture_peaks", len(texture.Peaked), blockSharedBytes, l.of)
		for first, maps := range l.maps() {
			w.blur(maps, l.features.channels(first, maps.C), texture.MapBlur, 1, false)
		}
	}
}

// textureBackward computes the channels again, so that they need no memory between the two ops.
func (w *workspace) textureBackward(o *device.TextureBackward) {
	var coarser *level
	for i, l := range slices.Backward(w.describe(o.Pyramid, o.Whitening, o.X, o.DY)) {
		l.dFeatures = w.reserve(l.features.Shape)
		if i == 0 {
			l.dImage, l.accumulate = w.planes(o.DX), o.Accumulate
		} else {
			l.dImage = w.reserve(l.image.Shape)
		}
		enqueue(w, "texture_whiten_backward", 1, matricesSharedBytes, l.of)
		enqueue(w, "texture_gram_backward", blocksFor(l.Channels/16*l.area()), 0, l.of)
		enqueue(w, "texture_peaks_backward", len(texture.Peaked), blockSharedBytes, l.of)
		for first, maps := range l.maps() {
			w.blurBackward(l.dFeatures.channels(first, maps.C), maps, texture.MapBlur, 1)
		}
		if coarser != nil && coarser.inherits() {
			w.blurBackward(bequeathed(l.dFeatures), inherited(coarser.dFeatures), texture.PoolBlur, texture.InheritedGain)
		}
		enqueue(w, "texture_means_backward", globalChannels, blockSharedBytes, l.of)
		enqueue(w, "texture_features_backward", blocksFor(l.area()), 0, l.of)
		enqueue(w, "texture_filters_backward", blocksFor(l.image.Len()), 0, l.of)
		if coarser != nil {
			w.blurBackward(l.dImage, coarser.dImage, texture.ReduceBlur, 1)
		}
		coarser = l
	}
}
