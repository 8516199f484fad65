package latent

import (
	"slices"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// A Gaussian's outlines wobble, and the network does not straighten them. So rotated images have one more
// feature, their rectilinearity, and by that much a sample is blended with a mosaic of rectangles.

const (
	// Rectilinearity below the first gives no mosaic: noise has 0.06, cells and forests 0.1. From the second
	// on it gives a whole one: roads have 0.3, fields and circuit boards 0.6.
	minRectilinearity, fullRectilinearity = 0.12, 0.27

	mosaicRectangles = 16
	maxMosaicShare   = 0.8  // the rest keeps a sample's grain
	mosaicSpread     = 0.25 // is left of a whole mosaic's Spread: more noise would bend its edges
)

// rectilinearityUnit returns the factor that turns a rectilinearity into a feature whose noise is small beside its
// limits.
func (s Spec) rectilinearityUnit() float32 { return 3 * s.axisUnit() }

// rectilinearity returns |Σ g²·exp(4iθ)| / Σ g² over a square plane's gradients of length g and angle θ. It is 1 if
// all edges are parallel or at right angles. It uses Scharr's operator, which favours no angle.
func rectilinearity(plane []float32, side int) float32 {
	var cos4, sin4 float32
	total := float32(1e-9)
	for y := 1; y < side-1; y++ {
		for x := 1; x < side-1; x++ {
			scharr := func(across, along int) float32 {
				d := func(i int) float32 { return plane[i+across] - plane[i-across] }
				i := y*side + x
				return float32(3*(d(i-along)+d(i+along))) + float32(10*d(i))
			}
			dx, dy := scharr(1, side), scharr(side, 1)
			square, cos2, sin2 := float32(dx*dx)+float32(dy*dy)+1e-12, float32((dx+dy)*(dx-dy)), float32(2*dx*dy)
			cos4, sin4, total = cos4+(cos2+sin2)*(cos2-sin2)/square, sin4+2*cos2*sin2/square, total+square
		}
	}
	return linalg.Sqrt(float32(cos4*cos4)+float32(sin4*sin4)) / total
}

// straighten blends a start of component k with its mosaic.
func (s *Start) straighten(k int) {
	m := s.mixture
	mean := m.mean(k)[m.Frequencies+1] / m.rectilinearityUnit()
	if degree := min((mean-minRectilinearity)/(fullRectilinearity-minRectilinearity), 1); degree > 0 {
		planes := m.planesOf(s.Values)
		blendMosaic(planes, m.Shape[1], maxMosaicShare*degree)
		s.Values, s.Spread = m.valuesOf(planes), s.Spread*float64(1-float32((1-mosaicSpread)*degree))
	}
}

// A rectangle is a range of rows, and one of columns.
type rectangle struct{ from, to [2]int }

func (r rectangle) area() float32 { return float32((r.to[0] - r.from[0]) * (r.to[1] - r.from[1])) }

func (r rectangle) each(f func(y, x int)) {
	for y := r.from[0]; y < r.to[0]; y++ {
		for x := r.from[1]; x < r.to[1]; x++ {
			f(y, x)
		}
	}
}

// A leaf is a rectangle with its best split, and the squared error that this saves.
type leaf struct {
	rectangle
	halves [2]rectangle
	gain   float32
}

func newLeaf(r rectangle, plane []float32, side int) leaf {
	var total float32
	sums := [2][]float32{make([]float32, side), make([]float32, side)}
	r.each(func(y, x int) {
		v := plane[y*side+x]
		sums[0][y], sums[1][x], total = sums[0][y]+v, sums[1][x]+v, total+v
	})
	l := leaf{rectangle: r}
	for axis := range sums {
		var sum float32
		for at := r.from[axis] + 1; at < r.to[axis]; at++ {
			a, b := r, r
			a.to[axis], b.from[axis], sum = at, at, sum+sums[axis][at-1]
			d := sum/a.area() - (total-sum)/b.area()
			if gain := d * d * a.area() * b.area() / r.area(); gain > l.gain {
				l.halves, l.gain = [2]rectangle{a, b}, gain
			}
		}
	}
	return l
}

// blendMosaic moves square planes, in place, toward their means over the leaves of a regression tree of the first.
func blendMosaic(planes []float32, side int, share float32) {
	leaves := []leaf{newLeaf(rectangle{to: [2]int{side, side}}, planes, side)}
	for len(leaves) < mosaicRectangles {
		best := 0
		for i, l := range leaves {
			if l.gain > leaves[best].gain {
				best = i
			}
		}
		if leaves[best].gain == 0 {
			break
		}
		halves := leaves[best].halves
		leaves[best] = newLeaf(halves[0], planes, side)
		leaves = append(leaves, newLeaf(halves[1], planes, side))
	}
	for plane := range slices.Chunk(planes, side*side) {
		for _, l := range leaves {
			var sum float32
			l.each(func(y, x int) { sum += plane[y*side+x] })
			l.each(func(y, x int) { plane[y*side+x] += float32(share * (sum/l.area() - plane[y*side+x])) })
		}
	}
}
