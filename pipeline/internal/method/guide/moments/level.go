package moments

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/numeric/linalg"
)

// The channels that describe a pixel of a level.
const (
	bands, tones = 16, 7 // the filters
	responses    = bands + tones
	globals      = 4 // the image's means of its contrast and its first tones
	positions    = 4
	// Levels that follow a finer one have these as well.
	inherited, morePositions = 12, 4 // the finer level's first magnitudes, pooled

	signedAt    = 0 // the band-pass responses over the root of their local contrast
	magnitudeAt = signedAt + bands
	contrastAt  = magnitudeAt + bands
	toneAt      = contrastAt + 1 // an image's colours, and then absolute values
	globalAt    = toneAt + tones
	positionAt  = globalAt + globals
	inheritedAt = positionAt + positions + morePositions

	narrow, wide = positionAt + positions, inheritedAt + inherited
)

const (
	minContrast = 0.01
	// The contrast channel is q - flatness/q for the contrast's root q, which resembles a logarithm.
	flatness      = 0.05
	inheritedGain = 1.5
)

// A level is one resolution of the pyramid. Its planes are flat, and padded with zeros to whole vectors.
type level struct {
	device.Shape
	channels     int
	area, padded int
	stride       int   // between channels: padded, and room for the vertical taps of the backward pass
	margin       int   // that room before the first channel
	reduce, pool Blur  // from the finer level: of its image, and of its magnitudes
	maps         *Blur // nil if the level has none
	mapSize      int
	at           int // of its values in the statistics

	// The horizontal taps are unfolded into planes, which repeat the image's border.
	source          []int32
	unfolded        int // the stride of these planes
	weights, biases []float32
	backWeights     []float32
	conv, back, mix *kernel.ConvSpec
	gram            *kernel.SummedSpec
}

func vectors(n int) int { return (n + kernel.Lanes - 1) / kernel.Lanes }

func newLevel(s device.Shape, channels int, weights, biases []float32) *level {
	side, area := kernelSide(s.C), s.H*s.W
	l := &level{Shape: s, channels: channels, area: area, padded: vectors(area) * kernel.Lanes, margin: vectors((side-1)*s.W) * kernel.Lanes, biases: biases}
	l.unfolded = l.padded + l.margin
	l.stride = (l.unfolded/kernel.Lanes | 1) * kernel.Lanes // an odd number of cache lines spreads over the cache's sets
	for plane := range s.C * side {
		for i := range l.unfolded {
			y, x := min(max(i/s.W-side/2, 0), s.H-1), min(max(i%s.W+plane%side-side/2, 0), s.W-1)
			l.source = append(l.source, int32(plane/side*area+y*s.W+x))
		}
	}
	var order, down, up []int32
	for y := range int32(side) {
		order, down, up = append(order, y), append(down, y*int32(s.W)), append(up, -y*int32(s.W))
	}
	byColumn := make([]float32, len(weights))
	for i, w := range weights {
		byColumn[i-i%(side*side)+i%side*side+i/side%side] = w
	}
	l.weights, l.backWeights = make([]float32, len(weights)), make([]float32, len(weights))
	kernel.PackConv(l.weights, byColumn, responses, s.C*side, order, side, false)
	kernel.PackConv(l.backWeights, byColumn, s.C*side, responses, order, side, true)
	flat := func(g kernel.ConvGeometry) *kernel.ConvSpec {
		g.Rows, g.XPix, g.DstPix = 1, kernel.Lanes, kernel.Lanes
		return kernel.NewConvSpec(g)
	}
	l.conv = flat(kernel.ConvGeometry{Cin: s.C * side, Cout: responses, Taps: down, Cols: vectors(area), XChan: l.unfolded, DstChan: l.stride})
	l.back = flat(kernel.ConvGeometry{Cin: responses, Cout: s.C * side, Taps: up, Cols: vectors(l.unfolded), XBase: l.margin, XChan: l.stride, DstChan: l.unfolded})
	l.mix = flat(kernel.ConvGeometry{Cin: channels, Cout: channels, Taps: oneTap, Cols: vectors(area), XChan: l.stride, DstChan: l.stride})
	l.gram = kernel.NewSummedSpec(kernel.SummedGeometry{Cin: channels, Cout: channels, Taps: oneTap, Rows: 1, Cols: vectors(area), XChan: l.stride, XPix: kernel.Lanes, DYChan: l.stride})
	return l
}

var oneTap = []int32{0}

func (l *level) size() [2]int { return [2]int{l.H, l.W} }

// A layer is a level's memory for one image.
type layer struct {
	*level
	image, dImage       []float32
	planes              []float32 // unfolded, of the image or of its gradient
	responses, features []float32
	gradient            []float32 // of the features, and in the end of the responses
	root, gain, sum     []float32 // the contrast's root, its inverse, and room for sums over the bands
	scratch             []float32
}

func (l *level) newLayer() *layer {
	floats := func(n int) []float32 { return make([]float32, n) }
	a := &layer{
		level: l, image: floats(l.Len()), dImage: floats(l.Len()), planes: floats(len(l.source)),
		responses: floats(responses * l.stride), features: floats(l.channels * l.stride), gradient: floats(l.margin + l.channels*l.stride),
		root: floats(l.area), gain: floats(l.area), sum: floats(l.area), scratch: floats(max(l.gram.ScratchLen(), wide*wide)),
	}
	for i := range l.area {
		p := position(float32(2*(i/l.W)+1-l.H)/float32(l.H), float32(2*(i%l.W)+1-l.W)/float32(l.W))
		for c, v := range p[:min(len(p), l.channels-positionAt)] {
			a.feature(positionAt + c)[i] = v
		}
	}
	return a
}

func (a *layer) response(c int) []float32 { return a.responses[c*a.stride:][:a.area] }
func (a *layer) feature(c int) []float32  { return a.features[c*a.stride:][:a.area] }
func (a *layer) dFeature(c int) []float32 { return a.gradient[a.margin+c*a.stride:][:a.area] }

// addMean adds the mean of x to all of dst.
func (a *layer) addMean(dst, x []float32) {
	kernel.AddScaled(dst, 2*linalg.Sum(x)/float32(a.area), a.feature(positionAt)) // that channel is 1/2
}

// forward computes the features of the layer's image, but for the inherited ones.
func (a *layer) forward() {
	planes, image := a.planes[:len(a.source)], a.image
	for i, from := range a.source {
		planes[i] = image[from]
	}
	kernel.Conv(a.responses, planes, a.weights, a.biases, a.conv, false)
	clear(a.sum)
	for c := range bands {
		kernel.AddMultiplied(a.sum, a.response(c), a.response(c))
	}
	kernel.InverseSqrt(a.gain, linalg.Sqrt(bands), a.sum, bands*minContrast*minContrast)
	kernel.InverseSqrt(a.root, 1, a.gain, 0)
	kernel.Multiply(a.gain, a.gain, a.root)
	for c := range bands {
		signed := a.feature(signedAt + c)
		kernel.Multiply(signed, a.response(c), a.gain)
		kernel.MultiplySign(a.feature(magnitudeAt+c), signed, signed)
	}
	kernel.Combine(a.feature(contrastAt), 1, a.root, -flatness, a.gain)
	for c := range tones {
		if tone := a.response(bands + c); c < a.C {
			copy(a.feature(toneAt+c), tone)
		} else {
			kernel.MultiplySign(a.feature(toneAt+c), tone, tone)
		}
	}
	for c := range globals {
		clear(a.feature(globalAt + c))
		a.addMean(a.feature(globalAt+c), a.feature(contrastAt+c))
	}
}

// backward adds to dImage the gradient that follows from the features'.
func (a *layer) backward() {
	for c := range globals {
		a.addMean(a.dFeature(contrastAt+c), a.dFeature(globalAt+c))
	}
	// sum becomes the factor by which each signed feature adds to its response's gradient through the contrast.
	kernel.Combine(a.sum, -1, a.root, -flatness, a.gain)
	kernel.Multiply(a.sum, a.sum, a.dFeature(contrastAt))
	for c := range bands {
		d, dMagnitude := a.dFeature(signedAt+c), a.dFeature(magnitudeAt+c)
		kernel.MultiplySign(dMagnitude, dMagnitude, a.feature(signedAt+c))
		kernel.AddScaled(d, 1, dMagnitude)
		kernel.AddMultiplied(a.sum, d, a.feature(signedAt+c))
		kernel.Multiply(d, d, a.gain)
	}
	for range 3 {
		kernel.Multiply(a.sum, a.sum, a.gain)
	}
	kernel.Combine(a.sum, -0.5/bands, a.sum, 0, a.sum)
	for c := range bands {
		kernel.AddMultiplied(a.dFeature(c), a.sum, a.feature(signedAt+c))
	}
	for c := range tones {
		if d := a.dFeature(toneAt + c); c < a.C {
			copy(a.dFeature(bands+c), d)
		} else {
			kernel.MultiplySign(a.dFeature(bands+c), d, a.response(bands+c))
		}
	}
	planes, dImage := a.planes[:len(a.source)], a.dImage
	kernel.Conv(planes, a.gradient, a.backWeights, nil, a.back, false)
	for i, to := range a.source {
		dImage[to] += planes[i]
	}
}

// Peaks are the least and greatest values of some channels: of three spot filters and of three tones. They
// tell one strong spot, wherever it lies, from many faint ones, which a mean cannot.
const peaks, peakWeight = 2 * len(peaked), 5

var peaked = [...]int{signedAt + 9, signedAt + 10, signedAt + 11, toneAt, toneAt + 1, toneAt + 2}

// extremes returns where in features the peaks are.
func (a *layer) extremes() (at [peaks]int) {
	for j, c := range peaked {
		plane, low, high := a.feature(c), 0, 0
		least, greatest := plane[0], plane[0]
		for i, v := range plane {
			if v < least {
				low, least = i, v
			} else if v > greatest {
				high, greatest = i, v
			}
		}
		at[2*j], at[2*j+1] = c*a.stride+low, c*a.stride+high
	}
	return at
}
