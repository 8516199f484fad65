package steering

import (
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/texture"
)

// A layer describes one image at a level.
type layer struct {
	*level
	features   []float32
	reduced    []float32 // the level's image, unless it is the first
	responses  []float32 // of the tones
	root, gain []float32 // the contrast's root, and its inverse
	summary
	dImage, sum []float32
	planes      []float32   // unfolded, of the image or of its gradient
	gradient    []float32   // of the features, and in the end of the responses
	next        [][]float32 // which its products prefetch
}

// A summary is what a layer knows of its channels as a whole.
type summary struct {
	means [texture.Globals + texture.Anisotropies]float32
	peaks [texture.PeakCount]int // their places in features
}

func newLayer(w *level) *layer {
	a := &layer{
		level: w, features: floats(w.Channels * w.stride), responses: floats(texture.Tones * w.stride), root: floats(w.area), gain: floats(w.area),
		dImage: floats(w.Len()), sum: floats(w.area), planes: floats(len(w.shifts) * w.unfolded), gradient: floats(w.margin + w.Channels*w.stride),
	}
	if w.reduce.Banded != nil {
		a.reduced = floats(w.Len())
	}
	planes := texture.PositionPlanes(w.H, w.W)
	for c := range min(w.Channels, texture.InheritedAt) - texture.PositionAt {
		copy(a.feature(texture.PositionAt+c), planes[c*w.area:])
	}
	return a
}

func (a *layer) response(c int) []float32 { return a.responses[c*a.stride:][:a.area] }
func (a *layer) feature(c int) []float32  { return a.features[c*a.stride:][:a.area] }
func (a *layer) dFeature(c int) []float32 { return a.gradient[a.margin+c*a.stride:][:a.area] }

func (a *layer) mean(x []float32) float32 { return linalg.Sum(x) / float32(a.area) }

// halves is the channel that is 1/2 everywhere.
func (a *layer) halves() []float32 { return a.feature(texture.PositionAt) }

// A strip has so few pixels that its channels stay in the second-level cache.
const strip = 1024

func (a *layer) strips() int { return (a.area + strip - 1) / strip }

// filter computes the channels of the level's image that depend on a pixel's neighbours alone.
func (a *layer) filter(image []float32) {
	planes := a.planes
	for p, at := range a.shifts {
		copy(planes[at:], image[p*a.C/len(a.shifts)*a.area:][:a.area])
	}
	for _, t := range a.border {
		planes[t.at] = image[t.from]
	}
	for i := range a.strips() {
		share := kernel.Share{Index: i, Of: a.strips()}
		bands, tones := a.bands.conv.Part(share), a.tones.conv.Part(share)
		kernel.Conv(a.features, planes, a.bands.weights, a.bands.biases, &bands, false)
		kernel.Conv(a.responses, planes, a.tones.weights, a.tones.biases, &tones, false)
		from, to := share.Span(vectors(a.area))
		from, to = from*kernel.Lanes, min(to*kernel.Lanes, a.area)
		a.normalise(from, to)
		a.setTones(from, to)
	}
	for c := 0; c < texture.Bands && a.area < a.padded; c++ {
		clear(a.features[c*a.stride:][a.area:a.padded])
	}
}

// summarise also sets the global channels.
func (a *layer) summarise() {
	clear(a.means[:])
	for c := range texture.Globals {
		a.means[c] = a.mean(a.feature(texture.ContrastAt + c))
	}
	for c := range texture.Oriented {
		i, sign := texture.Anisotropy(c)
		a.means[texture.Globals+i] += float32(sign * a.mean(a.feature(texture.MagnitudeAt+c)))
	}
	a.setGlobals()
	for j, c := range texture.Peaked {
		low, high := kernel.ArgMinMax(a.feature(c))
		a.peaks[2*j], a.peaks[2*j+1] = c*a.stride+low, c*a.stride+high
	}
}

// setTones also sets the contrast.
func (a *layer) setTones(from, to int) {
	kernel.Combine(a.feature(texture.ContrastAt)[from:to], 1, a.root[from:to], -texture.Flatness, a.gain[from:to])
	for c := range texture.Tones {
		if tone, response := a.feature(texture.ToneAt + c)[from:to], a.response(c)[from:to]; c < a.C {
			copy(tone, response)
		} else {
			kernel.MultiplySign(tone, response, response)
		}
	}
}

func (a *layer) setGlobals() {
	for c, mean := range a.means {
		kernel.Combine(a.feature(texture.GlobalAt+c), 2*mean, a.halves(), 0, a.halves())
	}
}

// normalise turns some pixels of the bands' responses into signed features and magnitudes.
func (a *layer) normalise(from, to int) {
	sum, gain, root := a.sum[:to-from], a.gain[from:to], a.root[from:to]
	clear(sum)
	for c := range texture.Bands {
		response := a.feature(texture.SignedAt + c)[from:to]
		kernel.AddMultiplied(sum, response, response)
	}
	kernel.InverseSqrt(gain, linalg.Sqrt(texture.Bands), sum, texture.Bands*texture.MinContrast*texture.MinContrast)
	kernel.InverseSqrt(root, 1, gain, 0)
	kernel.Multiply(gain, gain, root)
	for c := range texture.Bands {
		kernel.MultiplyAbs(a.feature(texture.SignedAt + c)[from:to], a.feature(texture.MagnitudeAt + c)[from:to], gain)
	}
}

// normaliseBackward turns the gradient of the signed features into that of their responses. uniform adds to each magnitude's.
func (a *layer) normaliseBackward(from, to int, uniform *[texture.Bands]float32) {
	// sum becomes the factor by which each signed feature adds to its response's gradient through the contrast.
	sum, gain := a.sum[:to-from], a.gain[from:to]
	kernel.Combine(sum, -1, a.root[from:to], -texture.Flatness, gain)
	kernel.Multiply(sum, sum, a.dFeature(texture.ContrastAt)[from:to])
	for c := range texture.Bands {
		signed, d, dMagnitude := a.feature(texture.SignedAt + c)[from:to], a.dFeature(texture.SignedAt + c)[from:to], a.dFeature(texture.MagnitudeAt + c)[from:to]
		kernel.AbsBackward(d, sum, dMagnitude, uniform[c], signed)
	}
	for range 3 {
		kernel.Multiply(sum, sum, gain)
	}
	kernel.Combine(sum, -0.5/texture.Bands, sum, 0, sum)
	for c := range texture.Bands {
		kernel.AddProducts(a.dFeature(texture.SignedAt + c)[from:to], gain, sum, a.feature(texture.SignedAt + c)[from:to])
	}
}

// backward adds to dImage the gradient that follows from the features'.
func (a *layer) backward() {
	for c := range texture.Globals {
		kernel.AddScaled(a.dFeature(texture.ContrastAt+c), 2*a.mean(a.dFeature(texture.GlobalAt+c)), a.halves())
	}
	means := [texture.Anisotropies]float32{a.mean(a.dFeature(texture.AnisotropyAt)), a.mean(a.dFeature(texture.AnisotropyAt + 1))}
	var uniform [texture.Bands]float32
	for c := range texture.Oriented {
		i, sign := texture.Anisotropy(c)
		uniform[c] = sign * means[i]
	}
	for from := 0; from < a.area; from += strip {
		a.normaliseBackward(from, min(from+strip, a.area), &uniform)
	}
	for c := a.C; c < texture.Tones; c++ {
		kernel.MultiplySign(a.dFeature(texture.ToneAt+c), a.dFeature(texture.ToneAt+c), a.response(c))
	}
	planes, dImage := a.planes, a.dImage
	kernel.Conv(planes, a.gradient, a.bands.backWeights, nil, a.bands.back, false)
	kernel.Conv(planes, a.gradient[texture.ToneAt*a.stride:], a.tones.backWeights, nil, a.tones.back, true)
	for _, t := range a.border {
		dImage[t.from] += planes[t.at]
		planes[t.at] = 0
	}
	for p, at := range a.shifts {
		kernel.AddScaled(dImage[p*a.C/len(a.shifts)*a.area:][:a.area], 1, planes[at:][:a.area])
	}
}
