package mixture

import (
	"github.com/dploda/dploda/internal/dct"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/model/fmath"
)

// An image's edge amplitudes are the mean absolute differences of neighbouring pixels, in four
// orientations, around each point of a grid. They are taken of the brightness at full and at half
// resolution, and say where a class is flat, where it has outlines, and in which direction.

const (
	orientations = 4
	minEdge      = 0.02 // added to an amplitude before the logarithm
)

const (
	edgeRate = 0.08 // of a step of match; a larger one oscillates
	outline  = 3    // a difference of more amplitudes than this is one, and smoothing spares it
)

// cellsAt is the side of the grid at a level: 0 is the full resolution, 1 half of it.
func (s Spec) cellsAt(level int) int { return max(s.Cells>>level, 1) }

func (s Spec) edgeFeatures() int {
	return orientations * (s.cellsAt(0)*s.cellsAt(0) + s.cellsAt(1)*s.cellsAt(1))
}

// grid pools the differences of a plane of h x w into cells, with bilinear weights. They are laid
// out as (h-1) x w; the last column spans two rows of the plane, and has no weight.
type grid struct {
	h, w, cells       int
	pool, interpolate *dct.Separable // the mean of each cell, and its transpose but for the scale
}

func newGrid(h, w, cells int) *grid {
	positions := [2]int{h - 1, w - 1}
	weight := func(axis, i, cell int) float32 {
		n := positions[axis]
		if i == n {
			return 0
		}
		at := min(max(float32((2*i+1)*cells-n)/float32(2*n), 0), float32(cells-1)) // in cells, from the first one's centre
		return max(1-abs(at-float32(cell)), 0)
	}
	mean := func(axis, cell, i int) float32 {
		var mass float32
		for j := range positions[axis] {
			mass += weight(axis, j, cell)
		}
		return weight(axis, i, cell) / max(mass, 1e-6)
	}
	g := &grid{h: h, w: w, cells: cells}
	if differences, points := [2]int{h - 1, w}, [2]int{cells, cells}; !g.flat() {
		g.pool, g.interpolate = dct.NewSeparable(differences, points, mean), dct.NewSeparable(points, differences, weight)
	}
	return g
}

// flat says that the plane has no square of four pixels.
func (g *grid) flat() bool { return g.h < 2 || g.w < 2 }

// features is the number of amplitudes.
func (g *grid) features() int { return orientations * g.cells * g.cells }

// pairs are the offsets of the two pixels of each orientation, within a square of four.
func (g *grid) pairs() [orientations][2]int {
	return [...][2]int{{g.w + 1, g.w}, {g.w + 1, 1}, {g.w + 1, 0}, {g.w, 1}}
}

// measure returns a plane's differences, and the logarithms of their amplitudes in each cell, both by orientation.
func (g *grid) measure(plane []float32) (differences, amplitudes []float32) {
	if g.flat() {
		return nil, make([]float32, g.features())
	}
	n := (g.h - 1) * g.w
	differences, sizes := make([]float32, orientations*n), make([]float32, orientations*n)
	for o, pair := range g.pairs() {
		kernel.Combine(differences[o*n:][:n-1], 1, plane[pair[0]:][:n-1], -1, plane[pair[1]:][:n-1])
	}
	for i, d := range differences {
		sizes[i] = abs(d)
	}
	amplitudes = g.pool.Apply(sizes)
	for i, mean := range amplitudes {
		amplitudes[i] = float32(fmath.Log(float64(mean + minEdge)))
	}
	return differences, amplitudes
}

// correction is one step of anisotropic diffusion: it smooths the plane where its amplitudes exceed
// the target's, and sharpens it where they fall short. limits are those of the target; with nil it only sharpens.
func (g *grid) correction(plane, target, limits []float32) []float32 {
	change := make([]float32, len(plane))
	if g.flat() {
		return change
	}
	flux, gains := g.measure(plane)
	for i, have := range gains {
		gains[i] = min(max(target[i]-have, -1), 1)
	}
	for i, gain := range g.interpolate.Apply(gains) {
		switch size := abs(flux[i]); {
		case gain >= 0:
		case limits == nil:
			gain = 0
		case size > limits[i]:
			gain *= limits[i] / size
		}
		flux[i] *= gain
	}
	n := (g.h - 1) * g.w
	for o, pair := range g.pairs() {
		kernel.AddScaled(change[pair[0]:][:n-1], edgeRate, flux[o*n:][:n-1])
		kernel.AddScaled(change[pair[1]:][:n-1], -edgeRate, flux[o*n:][:n-1])
	}
	return change
}

// limits are the differences, laid out as measure's, above which smoothing takes one for an outline.
func (g *grid) limits(target []float32) []float32 {
	if g.flat() {
		return nil
	}
	limits := make([]float32, g.features())
	for i := range limits {
		limits[i] = outline * exp(min(target[i], maxLogAmplitude))
	}
	return g.interpolate.Apply(limits)
}

// halve returns the means of a plane's squares of four.
func (g *grid) halve(plane []float32) []float32 {
	half := make([]float32, 0, g.h/2*(g.w/2))
	for y := range g.h / 2 {
		for x := range g.w / 2 {
			p := plane[2*y*g.w+2*x:]
			half = append(half, (p[0]+p[1]+p[g.w]+p[g.w+1])/4)
		}
	}
	return half
}

// edges are the grids of both resolutions.
type edges struct{ fine, coarse *grid }

func newEdges(s Spec) edges {
	h, w := s.Shape[1], s.Shape[2]
	return edges{newGrid(h, w, s.cellsAt(0)), newGrid(h/2, w/2, s.cellsAt(1))}
}

func (e edges) appendFeatures(features, brightness []float32) []float32 {
	_, fine := e.fine.measure(brightness)
	_, coarse := e.coarse.measure(e.fine.halve(brightness))
	return append(append(features, fine...), coarse...)
}

// match moves the brightness toward the target's amplitudes by some steps, in place. Unless smooth,
// it leaves those that exceed the target's.
func (e edges) match(brightness, target []float32, steps int, smooth bool) {
	coarseTarget := target[e.fine.features():]
	var fineLimits, coarseLimits []float32
	if smooth {
		fineLimits, coarseLimits = e.fine.limits(target), e.coarse.limits(coarseTarget)
	}
	for range steps {
		coarse := e.coarse.correction(e.fine.halve(brightness), coarseTarget, coarseLimits)
		kernel.AddScaled(brightness, 1, e.fine.correction(brightness, target, fineLimits))
		for y := range 2 * e.coarse.h {
			for x := range 2 * e.coarse.w {
				brightness[y*e.fine.w+x] += coarse[y/2*e.coarse.w+x/2]
			}
		}
	}
}
