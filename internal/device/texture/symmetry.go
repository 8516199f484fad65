package texture

import (
	"slices"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/shrinkage"
)

// A mirror maps coordinates whose origin is the middle of a plane.
type mirror func(y, x int) (int, int)

// mirrors generate the symmetries of a square. Many collections have the first; cells, tissue and land have all.
var mirrors = []mirror{
	func(y, x int) (int, int) { return y, -x },
	func(y, x int) (int, int) { return -y, x },
	func(y, x int) (int, int) { return x, y },
}

// Structure has the blocks of the statistics, and says how these change when an image is mirrored or transposed. That holds
// for the weights of Filters, and for a whitening that is computed from symmetric statistics.
func (p *Pyramid) Structure() (s shrinkage.Structure) {
	for _, b := range p.Blocks {
		s.Ends = append(s.Ends, b.To)
	}
	for _, m := range mirrors {
		channels := m.channels(p.Colours)
		var blocks []shrinkage.Reflection
		for _, l := range p.Levels {
			blocks = append(blocks, channels[:l.Channels].Outer(), reflectPeaks(channels))
			if l.Maps() > 0 {
				blocks = append(blocks, m.planes(shrinkage.Concat(channels[:Oriented], channels[:Oriented].Abs()), l.Grid[0], l.Grid[1]))
			}
		}
		s.Reflections = append(s.Reflections, shrinkage.Concat(blocks...))
	}
	return s
}

// planes reflects channels and their pixels. It leaves oblong ones as they are, rather than transpose them.
func (m mirror) planes(channels shrinkage.Reflection, h, w int) (r shrinkage.Reflection) {
	if rows, _ := m(h, w); max(rows, -rows) != h {
		return shrinkage.Identity(len(channels) * h * w)
	}
	for _, c := range channels {
		for i := range h * w {
			y, x := m(2*(i/w)+1-h, 2*(i%w)+1-w)
			r = append(r, shrinkage.Source{Index: (c.Index*h+(y+h-1)/2)*w + (x+w-1)/2, Sign: c.Sign})
		}
	}
	return r
}

func (m mirror) channels(colours int) shrinkage.Reflection {
	weights, _ := Filters(colours)
	side := KernelSide(colours)
	signed := matches(weights[:len(weights)/Responses*Bands], m.planes(shrinkage.Identity(colours), side, side))
	places := matches(PositionPlanes(mapSide, mapSide), m.planes(shrinkage.Identity(1), mapSide, mapSide))
	excesses := shrinkage.Identity(Anisotropies)
	for i := range excesses {
		_, excesses[i].Sign = Anisotropy(signed[2*i].Index)
	}
	return shrinkage.Concat(signed, signed.Abs(), shrinkage.Identity(AnisotropyAt-ContrastAt), excesses, places, signed[:Inherited].Abs())
}

// matches finds, for each row of a matrix, the row that equals its reflection up to the sign.
func matches(matrix []float32, r shrinkage.Reflection) (rows shrinkage.Reflection) {
	for row := range slices.Chunk(matrix, len(r)) {
		for i, other := range slices.Collect(slices.Chunk(matrix, len(r))) {
			if cosine := linalg.Inner(r.Apply(row), other) / (linalg.Norm(row) * linalg.Norm(other)); linalg.Abs(cosine) > 0.999 {
				rows = append(rows, shrinkage.Source{Index: i, Sign: cosine / linalg.Abs(cosine)})
			}
		}
	}
	return rows
}

// reflectPeaks exchanges the least and the greatest value of a channel that is negated.
func reflectPeaks(channels shrinkage.Reflection) shrinkage.Reflection {
	r := shrinkage.Identity(PeakCount)
	for i := range r {
		if channels[Peaked[i/2]].Sign < 0 {
			r[i] = shrinkage.Source{Index: i ^ 1, Sign: -1}
		}
	}
	return r
}
