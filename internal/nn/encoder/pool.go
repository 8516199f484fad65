package encoder

import (
	"math"

	"github.com/dploda/dploda/internal/device"
)

// pooling returns what makes features of the last layer's planes.
func (n *Network) pooling() func(maps []float32) []float64 {
	s := n.planes()
	if n.Architecture != edges {
		cells := n.cells()
		return func(maps []float32) []float64 { return means(maps, s, cells) }
	}
	rows, columns := tents(s.H), tents(s.W)
	return func(maps []float32) []float64 { return cellRoots(maps, s, rows, columns) }
}

// Width is the number of pooled features.
func (n *Network) Width() int {
	return n.planes().C * n.cells() * n.cells()
}

// mostWidth bounds the features of a cut ResNet: whitening takes the cube of their number.
const mostWidth = 2048

// cells is how many there are along a side of the planes.
func (n *Network) cells() int {
	switch {
	case n.Architecture == edges:
		return cellsASide
	case n.stages == 0:
		return 1
	}
	s, cells := n.planes(), 4
	for cells > 1 && (s.C*cells*cells > mostWidth || s.H%cells != 0 || s.W%cells != 0) {
		cells /= 2
	}
	return cells
}

// means returns the mean of each cell of each channel, row by row.
func means(maps []float32, s device.Shape, cells int) []float64 {
	features, high, wide := make([]float64, s.C*cells*cells), s.H/cells, s.W/cells
	for row := range s.C * s.H {
		for x, v := range maps[row*s.W:][:s.W] {
			features[row/high*cells+x/wide] += float64(v)
		}
	}
	for k := range features {
		features[k] /= float64(high * wide)
	}
	return features
}

// tent is the weights of a cell along one axis. They reach the centres of its neighbours, so
// that an edge which moves by a pixel changes little.
type tent struct {
	first   int
	weights []float32
}

func tents(side int) (cells [cellsASide]tent) {
	for c := range cells {
		t, sum := &cells[c], float32(0)
		for i := range side {
			distance := (2*i+1)*cellsASide - (2*c+1)*side
			if w := float32(2*side - max(distance, -distance)); w > 0 {
				t.first, t.weights, sum = i-len(t.weights), append(t.weights, w), sum+w
			}
		}
		for i := range t.weights {
			t.weights[i] /= sum
		}
	}
	return cells
}

// cellRoots are the square roots of each channel's means in the cells: roots let faint
// textures count beside outlines.
func cellRoots(maps []float32, s device.Shape, rows, columns [cellsASide]tent) []float64 {
	features, line := make([]float64, 0, s.C*cellsASide*cellsASide), make([]float32, s.W)
	for k := range s.C {
		for _, row := range rows {
			clear(line)
			for y, w := range row.weights {
				for x, v := range maps[(k*s.H+row.first+y)*s.W:][:len(line)] {
					line[x] += float32(w * v)
				}
			}
			for _, column := range columns {
				sum := float32(0)
				for x, w := range column.weights {
					sum += float32(w * line[column.first+x])
				}
				features = append(features, math.Sqrt(float64(sum)))
			}
		}
	}
	return features
}
