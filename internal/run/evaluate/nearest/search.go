// Package nearest finds the real image that is nearest to each synthetic one, and shows the pairs
// to the owner of the real ones. All that it computes is as private as they are.
package nearest

import (
	"cmp"
	"context"
	"math"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// match is the real image that is nearest to a synthetic one.
type match struct {
	image int
	// distance is the root mean square difference of the pixels, in grey levels, under the best
	// flip or quarter turn. typical is the median of that of the candidates.
	distance, typical float64
}

// copyRatio: distance alone would accuse every dark or flat image, which is near to many. A copy is
// far nearer to one real image than to the next ones.
const copyRatio = 1.0 / 3

func (m match) suspected() bool { return m.distance <= copyRatio*m.typical }

// candidates are chosen by thumbnails, and then compared pixel by pixel.
const candidates = 16

// index holds a set's thumbnails as the rows of a matrix.
type index struct {
	set          dataset.Dataset
	rows, norms  []float32
	cells        []int     // of each pixel
	weights      []float32 // of each cell; their number is a multiple of 16, for linalg.MatVec
	orientations [][]int   // for each pixel, where it comes from
}

func newIndex(set dataset.Dataset) *index {
	c, h, w := set.Shape()
	side := 8
	if c > 1 {
		side = 6
	}
	x := &index{set: set, weights: make([]float32, (c*side*side+15)/16*16), orientations: orientations(c, h, w)}
	for i := range c * h * w {
		cell := (i/(h*w)*side+i/w%h*side/h)*side + i%w*side/w
		x.cells = append(x.cells, cell)
		x.weights[cell]++
	}
	for i, pixels := range x.weights {
		x.weights[i] = 1 / linalg.Sqrt(max(pixels, 1))
	}
	for i := range set.Len() {
		row := x.thumbnail(set.Image(i))
		x.rows, x.norms = append(x.rows, row...), append(x.norms, linalg.Dot(row, row))
	}
	return x
}

// orientations are the flips of an image, and for a square one the quarter turns.
func orientations(c, h, w int) (all [][]int) {
	for o := range 8 {
		if o&4 != 0 && h != w {
			break
		}
		from := make([]int, c*h*w)
		for i := range from {
			y, x := i/w%h, i%w
			if o&1 != 0 {
				x = w - 1 - x
			}
			if o&2 != 0 {
				y = h - 1 - y
			}
			if o&4 != 0 {
				x, y = y, x
			}
			from[i] = (i/(h*w)*h+y)*w + x
		}
		all = append(all, from)
	}
	return all
}

// thumbnail is an orthogonal projection: two images are at least as far apart as their thumbnails.
func (x *index) thumbnail(image []uint8) []float32 {
	t := make([]float32, len(x.weights))
	for i, v := range image {
		t[x.cells[i]] += float32(v) - 128
	}
	for i, weight := range x.weights {
		t[i] *= weight
	}
	return t
}

func (x *index) nearest(query []uint8) match {
	type candidate struct {
		bound    float32
		image    int
		oriented []uint8
	}
	var best []candidate // ascending
	for _, from := range x.orientations {
		oriented := make([]uint8, len(query))
		for i, j := range from {
			oriented[i] = query[j]
		}
		t := x.thumbnail(oriented)
		own := linalg.Dot(t, t)
		for i, product := range linalg.MatVec(x.rows, t) {
			bound := own + x.norms[i] - 2*product
			if len(best) == candidates && bound >= best[candidates-1].bound {
				continue
			}
			at, tie := slices.BinarySearchFunc(best, bound, func(c candidate, b float32) int { return cmp.Compare(c.bound, b) })
			// Duplicates among the real images count once, or they would hide a copy.
			if !tie || !slices.Equal(x.set.Image(i), x.set.Image(best[at].image)) {
				best = slices.Insert(best, at, candidate{bound, i, oriented})[:min(len(best)+1, candidates)]
			}
		}
	}
	var exact []match
	for _, c := range best {
		exact = append(exact, match{image: c.image, distance: rms(c.oriented, x.set.Image(c.image))})
	}
	slices.SortStableFunc(exact, func(a, b match) int { return cmp.Compare(a.distance, b.distance) })
	m := exact[0]
	// A symmetric image is a candidate in several orientations.
	if others := slices.DeleteFunc(exact, func(e match) bool { return e.image == m.image }); len(others) > 0 {
		m.typical = others[len(others)/2].distance
	}
	return m
}

func rms(a, b []uint8) float64 {
	sum := 0
	for i, v := range a {
		d := int(v) - int(b[i])
		sum += d * d
	}
	return math.Sqrt(float64(sum) / float64(len(a)))
}

// search matches each synthetic image with one of a set that is not empty.
func search(ctx context.Context, synthetic, real dataset.Dataset) ([]match, error) {
	x, matches := newIndex(real), make([]match, synthetic.Len())
	var g errgroup.Group
	g.SetLimit(runtime.NumCPU())
	for i := 0; i < len(matches) && ctx.Err() == nil; i++ {
		g.Go(func() error {
			matches[i] = x.nearest(synthetic.Image(i))
			return nil
		})
	}
	return matches, cmp.Or(g.Wait(), ctx.Err())
}
