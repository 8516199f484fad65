package outline

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// A Profile says how an image changes across an outline.
type Profile [ProfileTerms]float32

// depths are the depths of the rings along which a profile is measured. The outline lies between lastInside and the
// next. Source: trials on the sets of tools/pairs.py.
var depths = [rings]float32{0.2, 0.55, 0.88, 1.12, 1.4}

// The terms of a Profile. Source: trials on the sets of tools/pairs.py.
const (
	rings, lastInside = 5, 2
	// The first are each ring's mean luma less the next one's, which are less correlated than the means.
	chromaAt = rings - 1    // the two chromas inside less those outside
	edgeAt   = chromaAt + 2 // the Fourier series of the step in luma across the outline
	// SurroundAt begins the mean luma of the outermost ring, and that of its darkest part. Paint leaves them alone.
	SurroundAt   = edgeAt + 2*edgeOrders
	ProfileTerms = SurroundAt + 2

	edgeOrders, sectors, profileGain = 3, 8, 2.5
)

// colours are luma and two chromas. Source: the opponent colour axes, which are orthogonal.
var colours = [3][3]float32{{1, 1, 1}, {1, 0, -1}, {0.5, -1, 0.5}}

// Measure takes an image from -1 to 1.
func (o *Outline) Measure(image []float32, s device.Shape) (p Profile) {
	var luma [rings][angles]float32
	f := o.frame()
	for i, d := range directions {
		radius := o.radius(d)
		for ring, depth := range depths {
			colour, weight := sample(image, s, f.at(d.times(depth*radius))), float32(1)/(lastInside+1)
			if ring > lastInside {
				weight = -1 / float32(rings-lastInside-1)
			}
			luma[ring][i] = colour[0]
			addScaled(p[chromaAt:edgeAt], weight/angles, colour[1:])
		}
		var basis [2 * edgeOrders]float32
		addScaled(p[edgeAt:SurroundAt], 2*(luma[lastInside][i]-luma[lastInside+1][i])/angles, harmonics(basis[:], d))
	}
	for ring := range rings - 1 {
		p[ring] = (linalg.Sum(luma[ring][:]) - linalg.Sum(luma[ring+1][:])) / angles
	}
	linalg.Scale(p[:], profileGain)
	p[SurroundAt], p[SurroundAt+1] = linalg.Sum(luma[rings-1][:])/angles, 1
	for first := 0; first < angles; first += angles / sectors {
		p[SurroundAt+1] = min(p[SurroundAt+1], linalg.Sum(luma[rings-1][first:][:angles/sectors])/(angles/sectors))
	}
	return p
}

// sample interpolates luma and chromas linearly, and repeats the image's border.
func sample(image []float32, s device.Shape, at point) (colour [3]float32) {
	var pixels [2][2]int
	var weights [2][2]float32
	for axis, n := range [2]int{s.H, s.W} {
		v := min(max(float32((at[axis]+1)*float32(n)/2)-0.5, 0), float32(n-1))
		pixels[axis], weights[axis] = [2]int{int(v), min(int(v)+1, n-1)}, [2]float32{1 - v + float32(int(v)), v - float32(int(v))}
	}
	var v [3]float32
	for c := range s.C {
		for corner := range 4 {
			v[c] += float32(weights[0][corner/2] * weights[1][corner%2] * image[(c*s.H+pixels[0][corner/2])*s.W+pixels[1][corner%2]])
		}
	}
	for k := range s.C {
		colour[k] = linalg.Dot(colours[k][:s.C], v[:]) / linalg.Dot(colours[k][:s.C], colours[k][:])
	}
	return colour
}

// Paint adds what an image lacks of a profile, so that a region which it shows already is not doubled. Unless sharp, the region fades out.
func (o *Outline) Paint(image []float32, s device.Shape, wanted Profile, sharp bool) {
	had := o.Measure(image, s)
	linalg.WeightedSum(wanted[:], 1/profileGain, wanted[:], -1/profileGain, had[:])
	var luma [rings]float32
	for ring := rings - 2; ring >= 0; ring-- {
		luma[ring] = luma[ring+1] + wanted[ring]
	}
	width := depths[lastInside+1] - depths[lastInside] // of the step, in depths
	if sharp {
		const pixels = 1.5
		width = pixels / (o.size() * linalg.Sqrt(float32(s.H*s.W)))
	} else {
		clear(wanted[edgeAt:])
	}
	o.each(s.H, s.W, depths[rings-1], func(pixel int, depth float32, d point) {
		var basis [2 * edgeOrders]float32
		inside := min(max(0.5+(1-depth)/width, 0), 1)
		edge := float32(min(depth*depth, 1) * linalg.Dot(harmonics(basis[:], d), wanted[edgeAt:]))
		within, without := interpolate(depths[:lastInside+1], luma[:], depth), interpolate(depths[lastInside+1:], luma[lastInside+1:], depth)
		change := [3]float32{without + float32(inside*(within+edge-without)), inside * wanted[chromaAt], inside * wanted[chromaAt+1]}
		for c := range s.C {
			v := &image[c*s.H*s.W+pixel]
			*v = min(max(*v+linalg.Dot(change[:s.C], []float32{colours[0][c], colours[1][c], colours[2][c]}), -1), 1)
		}
	})
}

// interpolate is linear between the knots, and constant beyond them.
func interpolate(knots, values []float32, at float32) float32 {
	v := values[0]
	for i := 1; i < len(knots); i++ {
		v += float32(min(max((at-knots[i-1])/(knots[i]-knots[i-1]), 0), 1) * (values[i] - values[i-1]))
	}
	return v
}
