// Package warp interpolates images at arbitrary points, with the same bits on every machine. Beyond an
// image's border, its pixels repeat. The result may overwrite the image.
package warp

import (
	"math"
	"slices"
	"sync"
)

// A Map writes where each pixel of row y is taken from, in pixels from the centre of the first.
type Map func(y int, xs, ys []float32)

// Bicubic fills dst with planes of h x w, by Keys's kernel with PyTorch's parameter of -0.75.
func Bicubic(dst, planes []float32, h, w int, from Map) {
	p := newPoints(dst, planes, h, w, from)
	defer pool.Put(p)
	for i := p.bicubicVectors(); i < len(p.xs); i++ {
		column, across := cubicTaps(p.xs[i], w)
		row, down := cubicTaps(p.ys[i], h)
		for c := range p.planes {
			var sum float32
			for r, weight := range down {
				v := p.padded[c*p.area+(row+r)*p.stride+column:][:4]
				sum += float32(weight * ((float32(across[0]*v[0]) + float32(across[1]*v[1])) + (float32(across[2]*v[2]) + float32(across[3]*v[3]))))
			}
			dst[c*len(p.xs)+i] = sum
		}
	}
}

// cubicTaps returns the first of four padded pixels around a position among n, and their weights.
func cubicTaps(at float32, n int) (first int, weights [4]float32) {
	floor := float32(math.Floor(float64(at)))
	t := at - floor
	s := 1 - t
	before, after, blend := float32(-0.75*t*s*s), float32(-0.75*t*t*s), float32(t*t*(1+s+s))
	return min(max(int(floor)-1, -margin), n-1) + margin, [4]float32{before, 1 - blend - after, blend - before, after}
}

// Bilinear fills dst with planes of h x w.
func Bilinear(dst, planes []float32, h, w int, from Map) {
	p := newPoints(dst, planes, h, w, from)
	defer pool.Put(p)
	for i := p.bilinearVectors(); i < len(p.xs); i++ {
		column, across := linearTap(p.xs[i], w)
		row, down := linearTap(p.ys[i], h)
		for c := range p.planes {
			v := p.padded[c*p.area+row*p.stride+column:]
			dst[c*len(p.xs)+i] = lerp(lerp(v[0], v[1], across), lerp(v[p.stride], v[p.stride+1], across), down)
		}
	}
}

// linearTap returns the padded pixel before a position among n, and the fraction of the way to the next.
func linearTap(at float32, n int) (first int, fraction float32) {
	if !(at > 0) {
		return margin, 0
	}
	at = min(at, float32(n-1))
	return int(at) + margin, at - float32(int(at))
}

func lerp(a, b, fraction float32) float32 { return a + float32(fraction*(b-a)) }

// margin is the padding with which four adjacent taps can all be the border's pixel, so that none needs clamping.
const margin = 3

// points are the arguments of a warp. The assembly reads them too.
type points struct {
	dst, padded, xs, ys []float32
	planes, h, w        int
	stride, area        int // of a padded plane
}

var pool = sync.Pool{New: func() any { return new(points) }}

func newPoints(dst, planes []float32, h, w int, from Map) *points {
	p := pool.Get().(*points)
	p.dst, p.planes, p.h, p.w = dst[:len(planes)], len(planes)/(h*w), h, w
	p.stride, p.area = w+2*margin, (h+2*margin)*(w+2*margin)
	p.xs, p.ys, p.padded = resize(p.xs, h*w), resize(p.ys, h*w), resize(p.padded, p.planes*p.area)
	for y := range h {
		from(y, p.xs[y*w:][:w], p.ys[y*w:][:w])
	}
	for c := range p.planes {
		for y := range h + 2*margin {
			row, padded := planes[(c*h+min(max(y-margin, 0), h-1))*w:][:w], p.padded[c*p.area+y*p.stride:][:p.stride]
			copy(padded[margin:], row)
			for i := range margin {
				padded[i], padded[margin+w+i] = row[0], row[w-1]
			}
		}
	}
	return p
}

func resize(x []float32, n int) []float32 { return slices.Grow(x[:0], n)[:n] }
