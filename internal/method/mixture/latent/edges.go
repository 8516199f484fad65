package latent

import (
	"github.com/dploda/dploda/internal/device/numeric/dct"
	"github.com/dploda/dploda/internal/device/numeric/fmath"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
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

// cellsAt returns the side of the grid at a level: 0 is the full resolution, and 1 half of it.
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
		return max(1-linalg.Abs(at-float32(cell)), 0)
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

// features returns the number of amplitudes.
func (g *grid) features() int { return orientations * g.cells * g.cells }

// pairs returns, for each orientation, the offsets of its two pixels within a square of four.
func (g *grid) pairs() [orientations][2]int {
	return [...][2]int{{g.w + 1, g.w}, {g.w + 1, 1}, {g.w + 1, 0}, {g.w, 1}}
}

// differences writes the differences of a plane's neighbouring pixels to dst, by orientation.
func (g *grid) differences(dst, plane []float32) {
	n := (g.h - 1) * g.w
	for o, pair := range g.pairs() {
		linalg.WeightedSum(dst[o*n:][:n-1], 1, plane[pair[0]:][:n-1], -1, plane[pair[1]:][:n-1])
		dst[o*n+n-1] = 0
	}
}

// amplitudes returns the logarithms of the differences' amplitudes in each cell, by orientation.
// It overwrites sizes, which may be the same slice.
func (g *grid) amplitudes(sizes, differences []float32) []float32 {
	sizes = sizes[:len(differences)]
	for i, d := range differences {
		sizes[i] = linalg.Abs(d)
	}
	amplitudes := g.pool.Apply(sizes)
	for i, mean := range amplitudes {
		amplitudes[i] = float32(fmath.Log(float64(mean + minEdge)))
	}
	return amplitudes
}

// measure returns the amplitudes of a plane.
func (g *grid) measure(plane []float32) []float32 {
	if g.flat() {
		return make([]float32, g.features())
	}
	differences := make([]float32, orientations*(g.h-1)*g.w)
	g.differences(differences, plane)
	return g.amplitudes(differences, differences)
}

// A filter is anisotropic diffusion on a grid: it smooths a plane where its amplitudes exceed the
// target's, and sharpens it where they fall short.
type filter struct {
	*grid
	target []float32
	limits []float32 // of the target; with nil it only sharpens

	flux, scratch, change []float32 // kept from step to step
}

func newFilter(g *grid, target []float32, smooth bool) *filter {
	f := &filter{grid: g, target: target, change: make([]float32, g.h*g.w)}
	if g.flat() {
		return f
	}
	n := orientations * (g.h - 1) * g.w
	f.flux, f.scratch = make([]float32, n), make([]float32, n)
	if smooth {
		f.limits = g.limitsOf(target)
	}
	return f
}

// correction returns one step's change of a plane, which the next call overwrites.
func (f *filter) correction(plane []float32) []float32 {
	if f.flat() {
		return f.change
	}
	flux, limits := f.flux, f.limits
	f.differences(flux, plane)
	gains := f.amplitudes(f.scratch, flux)
	for i, have := range gains {
		gains[i] = min(max(f.target[i]-have, -1), 1)
	}
	for i, gain := range f.interpolate.Append(f.scratch[:0], gains) {
		switch size := linalg.Abs(flux[i]); {
		case gain >= 0:
		case limits == nil:
			gain = 0
		case size > limits[i]:
			gain *= limits[i] / size
		}
		flux[i] *= gain
	}
	clear(f.change)
	n := (f.h - 1) * f.w
	for o, pair := range f.pairs() {
		linalg.AddScaled(f.change[pair[0]:][:n-1], edgeRate, flux[o*n:][:n-1])
		linalg.AddScaled(f.change[pair[1]:][:n-1], -edgeRate, flux[o*n:][:n-1])
	}
	return f.change
}

// limitsOf returns for each difference the size above which smoothing takes it for an outline.
func (g *grid) limitsOf(target []float32) []float32 {
	limits := make([]float32, g.features())
	for i := range limits {
		limits[i] = outline * linalg.Exp(min(target[i], maxLogAmplitude))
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
	fine, coarse := e.fine.measure(brightness), e.coarse.measure(e.fine.halve(brightness))
	return append(append(features, fine...), coarse...)
}

// match moves the brightness toward the target's amplitudes by some steps, in place. Unless smooth,
// it leaves those that exceed the target's.
func (e edges) match(brightness, target []float32, steps int, smooth bool) {
	fine, coarse := newFilter(e.fine, target, smooth), newFilter(e.coarse, target[e.fine.features():], smooth)
	for range steps {
		change := coarse.correction(fine.halve(brightness))
		linalg.AddScaled(brightness, 1, fine.correction(brightness))
		for y := range 2 * coarse.h {
			row, half := brightness[y*fine.w:][:2*coarse.w], change[y/2*coarse.w:]
			for x := range row {
				row[x] += half[x/2]
			}
		}
	}
}
