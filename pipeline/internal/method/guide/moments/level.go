package moments

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/numeric/linalg"
)

// The channels that describe a pixel of a level.
const (
	bands, tones = 16, 6 // the filters
	responses    = bands + tones
	globals      = 4 // the image's means of its contrast and its first tones
	// The image's mean excess of vertical over horizontal magnitudes, and of one diagonal's over the other's. Their squares tell
	// fibres that run one way in each image from those that wind.
	anisotropies = 2
	positions    = 3
	// Levels that follow a finer one have these as well.
	inherited, morePositions = 12, 4 // the finer level's first magnitudes, pooled

	signedAt     = 0 // the band-pass responses over the root of their local contrast
	magnitudeAt  = signedAt + bands
	contrastAt   = magnitudeAt + bands
	toneAt       = contrastAt + 1 // an image's colours, and then absolute values
	globalAt     = toneAt + tones
	anisotropyAt = globalAt + globals
	positionAt   = anisotropyAt + anisotropies
	inheritedAt  = positionAt + positions + morePositions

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
	shifts          []int // where each plane holds its channel of the image
	border          []tap // the other values
	unfolded        int   // the stride of these planes
	weights, biases []float32
	backWeights     []float32
	conv, back, mix *kernel.ConvSpec
}

// A tap is a value of the unfolded planes, and its source in the image.
type tap struct{ at, from int32 }

func vectors(n int) int { return (n + kernel.Lanes - 1) / kernel.Lanes }

func newLevel(s device.Shape, channels int, weights, biases []float32) *level {
	side, area := kernelSide(s.C), s.H*s.W
	l := &level{Shape: s, channels: channels, area: area, padded: vectors(area) * kernel.Lanes, margin: vectors((side-1)*s.W) * kernel.Lanes, biases: biases}
	l.unfolded = l.padded + l.margin
	l.stride = (l.unfolded/kernel.Lanes | 1) * kernel.Lanes // an odd number of cache lines spreads over the cache's sets
	for plane := range s.C * side {
		shift := side/2*s.W + side/2 - plane%side
		l.shifts = append(l.shifts, plane*l.unfolded+shift)
		for i := range l.unfolded {
			y, x := min(max(i/s.W-side/2, 0), s.H-1), min(max(i%s.W+plane%side-side/2, 0), s.W-1)
			if y*s.W+x != i-shift {
				l.border = append(l.border, tap{int32(plane*l.unfolded + i), int32(plane/side*area + y*s.W + x)})
			}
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
}

func (l *level) newLayer() *layer {
	floats := func(n int) []float32 { return make([]float32, n) }
	a := &layer{
		level: l, image: floats(l.Len()), dImage: floats(l.Len()), planes: floats(len(l.shifts) * l.unfolded),
		responses: floats(responses * l.stride), features: floats(l.channels * l.stride), gradient: floats(l.margin + l.channels*l.stride),
		root: floats(l.area), gain: floats(l.area), sum: floats(l.area),
	}
	planes := positionPlanes(l.H, l.W)
	for c := range min(l.channels, inheritedAt) - positionAt {
		copy(a.feature(positionAt+c), planes[c*l.area:])
	}
	return a
}

func (a *layer) response(c int) []float32 { return a.responses[c*a.stride:][:a.area] }
func (a *layer) feature(c int) []float32  { return a.features[c*a.stride:][:a.area] }
func (a *layer) dFeature(c int) []float32 { return a.gradient[a.margin+c*a.stride:][:a.area] }

func (a *layer) mean(x []float32) float32 { return linalg.Sum(x) / float32(a.area) }

// add adds a value to all of a channel.
func (a *layer) add(dst []float32, value float32) {
	kernel.AddScaled(dst, 2*value, a.feature(positionAt)) // that channel is 1/2
}

// anisotropy says to which of these an oriented band's magnitude adds, and with which sign.
func anisotropy(band int) (index int, sign float32) { return band / 2 % 2, float32(1 - band/4*2) }

// forward computes the features of the layer's image, but for the inherited ones.
func (a *layer) forward() {
	planes, image := a.planes, a.image
	for p, at := range a.shifts {
		copy(planes[at:], image[p*a.C/len(a.shifts)*a.area:][:a.area])
	}
	for _, t := range a.border {
		planes[t.at] = image[t.from]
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
	var means [globals + anisotropies]float32
	for c := range globals {
		means[c] = a.mean(a.feature(contrastAt + c))
	}
	for c := range oriented {
		i, sign := anisotropy(c)
		means[globals+i] += float32(sign * a.mean(a.feature(magnitudeAt+c)))
	}
	for c, mean := range means {
		clear(a.feature(globalAt + c))
		a.add(a.feature(globalAt+c), mean)
	}
}

// backward adds to dImage the gradient that follows from the features'.
func (a *layer) backward() {
	for c := range globals {
		a.add(a.dFeature(contrastAt+c), a.mean(a.dFeature(globalAt+c)))
	}
	means := [anisotropies]float32{a.mean(a.dFeature(anisotropyAt)), a.mean(a.dFeature(anisotropyAt + 1))}
	for c := range oriented {
		i, sign := anisotropy(c)
		a.add(a.dFeature(magnitudeAt+c), sign*means[i])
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
	planes, dImage := a.planes, a.dImage
	kernel.Conv(planes, a.gradient, a.backWeights, nil, a.back, false)
	for _, t := range a.border {
		dImage[t.from] += planes[t.at]
		planes[t.at] = 0
	}
	for p, at := range a.shifts {
		kernel.AddScaled(dImage[p*a.C/len(a.shifts)*a.area:][:a.area], 1, planes[at:][:a.area])
	}
}

// Peaks are the least and greatest values of some channels: of three spot filters and of three tones. They
// tell one strong spot, wherever it lies, from many faint ones, which a mean cannot.
const peaks, peakWeight = 2 * len(peaked), 5

var peaked = [...]int{signedAt + 9, signedAt + 10, signedAt + 11, toneAt, toneAt + 1, toneAt + 2}

// extremes returns where in features the peaks are.
func (a *layer) extremes() (at [peaks]int) {
	for j, c := range peaked {
		low, high := kernel.ArgMinMax(a.feature(c))
		at[2*j], at[2*j+1] = c*a.stride+low, c*a.stride+high
	}
	return at
}
