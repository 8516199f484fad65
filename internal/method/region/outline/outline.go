// Package outline describes one region of an image by a few terms: its place, size and shape, and how it stands out of its
// surroundings. Positions run from -1 to 1 over the image's height and width.
package outline

import (
	"math"
	"slices"

	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device/numeric/fmath"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// An Outline is a star-shaped curve in the frame in which its region has unit second moments. An ellipse has the radius 2 there.
type Outline [Terms]float32

// The terms of an Outline. Source: trials on the sets of tools/pairs.py.
const (
	top, left, logSize, tall, skew = 0, 1, 2, 3, 4
	PlaceTerms, FrameTerms         = 2, 5       // so many come first
	radiusAt                       = FrameTerms // the Fourier series of the radius, less 2
	orders                         = 8
	Terms                          = radiusAt + 1 + 2*orders

	angles               = 32
	minRadius, maxRadius = 0.3, 3.6
	typicalSize          = 0.12
)

// Typical are the deviations of the terms among lesions. The frame leaves little to the first two orders of the radius.
// Source: trials on the sets of tools/pairs.py.
func Typical() Outline {
	o := Outline{top: 0.25, left: 0.25, logSize: 0.45, tall: 0.15, skew: 0.12, radiusAt: 0.05, 0.02, 0.02, 0.02, 0.02}
	for i := 4; i < 2*orders; i++ {
		o[radiusAt+1+i] = 0.3 / float32(i/2+1)
	}
	return o
}

// A point is a row and a column.
type point [2]float32

func (p point) times(f float32) point { return point{float32(f * p[0]), float32(f * p[1])} }

// directions divide the circle evenly.
var directions = func() (d [angles]point) {
	for i := range d {
		sin, cos := fmath.SinCos(2 * math.Pi * float64(i) / angles)
		d[i] = point{float32(sin), float32(cos)}
	}
	return d
}()

// harmonics fills dst with the sine and cosine of each multiple of a direction's angle.
func harmonics(dst []float32, d point) []float32 {
	sin, cos := d[0], d[1]
	for i := 0; i < len(dst); i += 2 {
		dst[i], dst[i+1] = sin, cos
		sin, cos = float32(sin*d[1])+float32(cos*d[0]), float32(cos*d[1])-float32(sin*d[0])
	}
	return dst
}

// addScaled is for a few values, on which a vector kernel is slower.
func addScaled(dst []float32, a float32, x []float32) {
	for i := range dst {
		dst[i] += float32(a * x[i])
	}
}

// A frame is a symmetric matrix and a centre.
type frame struct {
	centre     point
	yy, xy, xx float32
}

func (o *Outline) size() float32 { return typicalSize * linalg.Exp(min(max(o[logSize], -4), 2)) }

func (o *Outline) frame() frame {
	size, mean := o.size(), linalg.Sqrt(1+float32(o[tall]*o[tall])+float32(o[skew]*o[skew]))
	return frame{point{min(max(o[top], -1), 1), min(max(o[left], -1), 1)}, float32(size * (mean + o[tall])), float32(size * o[skew]), float32(size * (mean - o[tall]))}
}

// at is the position of a point of the frame.
func (f frame) at(u point) point {
	return point{f.centre[0] + float32(f.yy*u[0]) + float32(f.xy*u[1]), f.centre[1] + float32(f.xy*u[0]) + float32(f.xx*u[1])}
}

// of is the inverse of at.
func (f frame) of(p point) point {
	y, x := p[0]-f.centre[0], p[1]-f.centre[1]
	return point{float32(f.xx*y) - float32(f.xy*x), float32(f.yy*x) - float32(f.xy*y)}.times(1 / (float32(f.yy*f.xx) - float32(f.xy*f.xy)))
}

// ellipse has a centre and second moments.
func ellipse(centre point, yy, xy, xx float32) (o Outline) {
	squaredSize := linalg.Sqrt(max(float32(yy*xx)-float32(xy*xy), 1e-14))
	size := linalg.Sqrt(squaredSize)
	scale := float32(size * linalg.Sqrt(yy+xx+float32(2*squaredSize)))
	return Outline{top: centre[0], left: centre[1], logSize: linalg.Log(size / typicalSize), tall: (yy - xx) / (2 * scale), skew: xy / scale}
}

func position(pixel, n int) float32 { return float32(2*pixel+1-n) / float32(n) }

// pixelAt may lie outside the image.
func pixelAt(position float32, n int) int {
	return int(math.Floor(float64((position + 1) * float32(n) / 2)))
}

// OfBox is the ellipse within a box.
func OfBox(b regions.Box) Outline {
	const least = 1.0 / 1024
	h, w := max(b.Bottom-b.Top, least)/2, max(b.Right-b.Left, least)/2
	return ellipse(point{b.Top + b.Bottom - 1, b.Left + b.Right - 1}, float32(h*h), 0, float32(w*w))
}

// Box is the inverse of OfBox, within the image.
func (o *Outline) Box() regions.Box {
	f := o.frame()
	edge := func(centre, offset float32) float32 { return min(max(float32((centre+1)/2)+offset, 0), 1) }
	return regions.Box{Top: edge(f.centre[0], -f.yy), Left: edge(f.centre[1], -f.xx), Bottom: edge(f.centre[0], f.yy), Right: edge(f.centre[1], f.xx)}
}

// OfPixels follows the outer edge of some pixels of an image, and so fills their holes.
func OfPixels(pixels []int32, h, w int) Outline {
	var sums [5]int64
	inside := make([]bool, h*w)
	defer clear(inside)
	for _, p := range pixels {
		y, x := int64(2*(int(p)/w)+1-h), int64(2*(int(p)%w)+1-w)
		sums, inside[p] = [5]int64{sums[0] + y, sums[1] + x, sums[2] + y*y, sums[3] + y*x, sums[4] + x*x}, true
	}
	n := int64(len(pixels))
	moment := func(product, a, b, ofPixel int64, area int) float32 {
		return float32(3*(n*product-a*b)+ofPixel*n*n) / float32(3*n*n*int64(area))
	}
	o := ellipse(point{float32(sums[0]) / float32(n*int64(h)), float32(sums[1]) / float32(n*int64(w))},
		moment(sums[2], sums[0], sums[0], 1, h*h), moment(sums[3], sums[0], sums[1], 0, h*w), moment(sums[4], sums[1], sums[1], 1, w*w))
	const step = 1.0 / 32
	f, basis := o.frame(), make([]float32, 2*orders)
	for _, d := range directions {
		radius := float32(maxRadius)
		for ; radius > minRadius; radius -= step {
			p := f.at(d.times(radius))
			if y, x := pixelAt(p[0], h), pixelAt(p[1], w); min(y, x) >= 0 && y < h && x < w && inside[y*w+x] {
				break
			}
		}
		excess := float32((radius + step/2 - 2) / angles)
		o[radiusAt] += excess
		addScaled(o[radiusAt+1:], 2*excess, harmonics(basis, d))
	}
	return o
}

func (o *Outline) radius(d point) float32 {
	var basis [2 * orders]float32
	return min(max(2+o[radiusAt]+linalg.Dot(harmonics(basis[:], d), o[radiusAt+1:]), minRadius), maxRadius)
}

// Depth is 0 at the centre and 1 on the outline. It tells where another's centre lies.
func (o *Outline) Depth(other *Outline) float32 {
	depth, _ := o.polar(o.frame(), other.frame().centre)
	return depth
}

func (o *Outline) polar(f frame, p point) (depth float32, direction point) {
	u := f.of(p)
	length := linalg.Sqrt(float32(u[0]*u[0]) + float32(u[1]*u[1]) + 1e-12)
	direction = u.times(1 / length)
	return length / o.radius(direction), direction
}

// each visits the pixels up to a depth.
func (o *Outline) each(h, w int, reach float32, visit func(pixel int, depth float32, direction point)) {
	const margin = 1.1 // for the radii between the directions
	f, from, to := o.frame(), point{1, 1}, point{-1, -1}
	for _, d := range directions {
		p := f.at(d.times(margin * reach * o.radius(d)))
		from, to = point{min(from[0], p[0]), min(from[1], p[1])}, point{max(to[0], p[0]), max(to[1], p[1])}
	}
	for y := max(pixelAt(from[0], h), 0); y <= min(pixelAt(to[0], h), h-1); y++ {
		for x := max(pixelAt(from[1], w), 0); x <= min(pixelAt(to[1], w), w-1); x++ {
			if depth, direction := o.polar(f, point{position(y, h), position(x, w)}); depth < reach {
				visit(y*w+x, depth, direction)
			}
		}
	}
}

// Fill sets the pixels within the outline.
func (o *Outline) Fill(mask []uint8, h, w int, value uint8) {
	o.each(h, w, 1, func(pixel int, _ float32, _ point) { mask[pixel] = value })
}

// Centre is the index of the pixel in the middle.
func (o *Outline) Centre(h, w int) int {
	c := o.frame().centre
	return min(pixelAt(c[0], h), h-1)*w + min(pixelAt(c[1], w), w-1)
}

// Larger orders outlines by falling size.
func Larger(a, b *Outline) int { return slices.Compare(b[logSize:logSize+1], a[logSize:logSize+1]) }

// Leads reports whether an outline lies left of a larger one, and has over a third of its area.
func (o *Outline) Leads(larger *Outline) bool {
	return o[left] < larger[left] && o[logSize] > larger[logSize]-0.55
}

// nestedGain scales an offset in the sizes of the outer outline. Source: a choice.
const nestedGain = 0.25

// Within has its place and size relative to those of an outer outline.
func (o Outline) Within(outer *Outline) Outline {
	offset := outer.frame().of(point{o[top], o[left]}).times(nestedGain)
	o[top], o[left], o[logSize] = offset[0], offset[1], o[logSize]-outer[logSize]
	return o
}

// Absolute is the inverse of Within.
func (o Outline) Absolute(outer *Outline) Outline {
	centre := outer.frame().at(point{o[top], o[left]}.times(1 / nestedGain))
	o[top], o[left], o[logSize] = centre[0], centre[1], min(o[logSize], 0)+outer[logSize]
	return o
}

// Upright is the nearest outline that OfBox gives.
func (o Outline) Upright() Outline {
	clear(o[skew:])
	return o
}
