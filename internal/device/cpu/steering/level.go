package steering

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/numeric/linalg"
)

// A level is one resolution of the pyramid. Its planes are flat, and padded with zeros to whole vectors.
type level struct {
	texture.Level
	device.Shape
	area, padded int
	stride       int          // between channels: padded, and room for the vertical taps of the backward pass
	margin       int          // that room before the first channel
	reduce, pool texture.Blur // from the finer level: of its image, and of its magnitudes
	maps         texture.Blur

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

func newLevel(p *texture.Pyramid, i int) *level {
	of, weights := p.Levels[i], p.Weights
	s := device.Shape{C: p.Colours, H: of.Size[0], W: of.Size[1]}
	side, area := texture.KernelSide(s.C), s.H*s.W
	l := &level{Level: of, Shape: s, area: area, padded: vectors(area) * kernel.Lanes, margin: vectors((side-1)*s.W) * kernel.Lanes, biases: p.Biases}
	if i > 0 {
		finer := p.Levels[i-1].Size
		l.reduce, l.pool = texture.NewBlur(finer, l.Size, texture.ReduceBlur), texture.NewBlur(finer, l.Size, texture.PoolBlur)
	}
	if l.Maps() > 0 {
		l.maps = texture.NewBlur(l.Size, l.Grid, texture.MapBlur)
	}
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
	kernel.PackConv(l.weights, byColumn, texture.Responses, s.C*side, order, side, false)
	kernel.PackConv(l.backWeights, byColumn, s.C*side, texture.Responses, order, side, true)
	flat := func(g kernel.ConvGeometry) *kernel.ConvSpec {
		g.Rows, g.XPix, g.DstPix = 1, kernel.Lanes, kernel.Lanes
		return kernel.NewConvSpec(g)
	}
	l.conv = flat(kernel.ConvGeometry{Cin: s.C * side, Cout: texture.Responses, Taps: down, Cols: vectors(area), XChan: l.unfolded, DstChan: l.stride})
	l.back = flat(kernel.ConvGeometry{Cin: texture.Responses, Cout: s.C * side, Taps: up, Cols: vectors(l.unfolded), XBase: l.margin, XChan: l.stride, DstChan: l.unfolded})
	l.mix = flat(kernel.ConvGeometry{Cin: l.Channels, Cout: l.Channels, Taps: oneTap, Cols: vectors(area), XChan: l.stride, DstChan: l.stride})
	return l
}

var oneTap = []int32{0}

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
	a := &layer{
		level: l, image: floats(l.Len()), dImage: floats(l.Len()), planes: floats(len(l.shifts) * l.unfolded),
		responses: floats(texture.Responses * l.stride), features: floats(l.Channels * l.stride), gradient: floats(l.margin + l.Channels*l.stride),
		root: floats(l.area), gain: floats(l.area), sum: floats(l.area),
	}
	planes := texture.PositionPlanes(l.H, l.W)
	for c := range min(l.Channels, texture.InheritedAt) - texture.PositionAt {
		copy(a.feature(texture.PositionAt+c), planes[c*l.area:])
	}
	return a
}

func (a *layer) response(c int) []float32 { return a.responses[c*a.stride:][:a.area] }
func (a *layer) feature(c int) []float32  { return a.features[c*a.stride:][:a.area] }
func (a *layer) dFeature(c int) []float32 { return a.gradient[a.margin+c*a.stride:][:a.area] }

func (a *layer) mean(x []float32) float32 { return linalg.Sum(x) / float32(a.area) }

// add adds a value to all of a channel.
func (a *layer) add(dst []float32, value float32) {
	kernel.AddScaled(dst, 2*value, a.feature(texture.PositionAt)) // that channel is 1/2
}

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
	for c := range texture.Bands {
		kernel.AddMultiplied(a.sum, a.response(c), a.response(c))
	}
	kernel.InverseSqrt(a.gain, linalg.Sqrt(texture.Bands), a.sum, texture.Bands*texture.MinContrast*texture.MinContrast)
	kernel.InverseSqrt(a.root, 1, a.gain, 0)
	kernel.Multiply(a.gain, a.gain, a.root)
	for c := range texture.Bands {
		signed := a.feature(texture.SignedAt + c)
		kernel.Multiply(signed, a.response(c), a.gain)
		kernel.MultiplySign(a.feature(texture.MagnitudeAt+c), signed, signed)
	}
	kernel.Combine(a.feature(texture.ContrastAt), 1, a.root, -texture.Flatness, a.gain)
	for c := range texture.Tones {
		if tone := a.response(texture.Bands + c); c < a.C {
			copy(a.feature(texture.ToneAt+c), tone)
		} else {
			kernel.MultiplySign(a.feature(texture.ToneAt+c), tone, tone)
		}
	}
	var means [texture.Globals + texture.Anisotropies]float32
	for c := range texture.Globals {
		means[c] = a.mean(a.feature(texture.ContrastAt + c))
	}
	for c := range texture.Oriented {
		i, sign := texture.Anisotropy(c)
		means[texture.Globals+i] += float32(sign * a.mean(a.feature(texture.MagnitudeAt+c)))
	}
	for c, mean := range means {
		clear(a.feature(texture.GlobalAt + c))
		a.add(a.feature(texture.GlobalAt+c), mean)
	}
}

// backward adds to dImage the gradient that follows from the features'.
func (a *layer) backward() {
	for c := range texture.Globals {
		a.add(a.dFeature(texture.ContrastAt+c), a.mean(a.dFeature(texture.GlobalAt+c)))
	}
	means := [texture.Anisotropies]float32{a.mean(a.dFeature(texture.AnisotropyAt)), a.mean(a.dFeature(texture.AnisotropyAt + 1))}
	for c := range texture.Oriented {
		i, sign := texture.Anisotropy(c)
		a.add(a.dFeature(texture.MagnitudeAt+c), sign*means[i])
	}
	// sum becomes the factor by which each signed feature adds to its response's gradient through the contrast.
	kernel.Combine(a.sum, -1, a.root, -texture.Flatness, a.gain)
	kernel.Multiply(a.sum, a.sum, a.dFeature(texture.ContrastAt))
	for c := range texture.Bands {
		d, dMagnitude := a.dFeature(texture.SignedAt+c), a.dFeature(texture.MagnitudeAt+c)
		kernel.MultiplySign(dMagnitude, dMagnitude, a.feature(texture.SignedAt+c))
		kernel.AddScaled(d, 1, dMagnitude)
		kernel.AddMultiplied(a.sum, d, a.feature(texture.SignedAt+c))
		kernel.Multiply(d, d, a.gain)
	}
	for range 3 {
		kernel.Multiply(a.sum, a.sum, a.gain)
	}
	kernel.Combine(a.sum, -0.5/texture.Bands, a.sum, 0, a.sum)
	for c := range texture.Bands {
		kernel.AddMultiplied(a.dFeature(c), a.sum, a.feature(texture.SignedAt+c))
	}
	for c := range texture.Tones {
		if d := a.dFeature(texture.ToneAt + c); c < a.C {
			copy(a.dFeature(texture.Bands+c), d)
		} else {
			kernel.MultiplySign(a.dFeature(texture.Bands+c), d, a.response(texture.Bands+c))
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

// extremes returns where in features the peaks are.
func (a *layer) extremes() (at [texture.PeakCount]int) {
	for j, c := range texture.Peaked {
		low, high := kernel.ArgMinMax(a.feature(c))
		at[2*j], at[2*j+1] = c*a.stride+low, c*a.stride+high
	}
	return at
}
