package kernel

import "sync"

// A Banded is a separable map of flat planes, X to L X Rᵀ. It skips the zeros of L and R, so that a
// filter takes time in proportion to the pixels. Goroutines may share it.
type Banded struct {
	in, out     [2]int // height and width
	left, right []*band
	rows        rowTiles // of a plane
	scratch     sync.Pool
}

// A band is some rows of L or R, without the columns of zeros at both ends.
type band struct {
	row, rows, column, columns int
	weights                    []float32 // [row][column] of L, [column][16] of R
}

func wholeLanes(n int) int { return (n + Lanes - 1) / Lanes * Lanes }

func newBand(axis, row, rows, in int, weight func(axis, to, from int) float32) *band {
	low, high := in-1, 0
	for i := range rows * in {
		if weight(axis, row+i%rows, i/rows) != 0 {
			low, high = min(low, i/rows), i/rows
		}
	}
	b := &band{row: row, rows: rows, column: low, columns: max(high-low, 0) + 1}
	b.weights = make([]float32, choose(axis == 0, rows, Lanes)*b.columns)
	for r := range rows {
		for c := range b.columns {
			b.weights[choose(axis == 0, r*b.columns+c, c*Lanes+r)] = weight(axis, row+r, low+c)
		}
	}
	return b
}

// NewBanded takes L from axis 0 of weight, and R from axis 1.
func NewBanded(in, out [2]int, weight func(axis, to, from int) float32) *Banded {
	b := &Banded{in: in, out: out, rows: cutRows(in[0])}
	tile, _ := summedTile() // more rows would have more zeros
	eachPart(out[0], tile, func(row, rows int) { b.left = append(b.left, newBand(0, row, rows, in[0], weight)) })
	for row := 0; row < out[1]; row += Lanes {
		b.right = append(b.right, newBand(1, row, min(Lanes, out[1]-row), in[1], weight))
	}
	b.scratch.New = func() any { return new(make([]float32, (in[0]+out[0])*wholeLanes(out[1]))) }
	return b
}

// Apply maps one or more planes of finite numbers into dst, and returns the part that it wrote. dst may
// be planes if the sizes are equal.
func (b *Banded) Apply(dst, planes []float32) []float32 {
	scratch := b.scratch.Get().(*[]float32)
	defer b.scratch.Put(scratch)
	inArea, outArea, width, panel := b.in[0]*b.in[1], b.out[0]*b.out[1], wholeLanes(b.out[1]), b.in[0]*Lanes
	half, wide := cut(*scratch, len(b.right)*panel)
	dst = dst[:len(planes)/inArea*outArea]
	_, groups := summedTile()
	var a summedArgs
	a.dstGroup, a.xRun, a.dyRun, a.dyGroup = 4*Lanes, 4*Lanes, 4*square, 4*panel
	for i := range len(planes) / inArea {
		x, y := planes[i*inArea:][:inArea], dst[i*outArea:]
		a.dstRow, a.xRow = 4*Lanes, 4*b.in[1]
		for g, r := range b.right {
			a.dst, a.x, a.dy, a.runs, a.tail = &half[g*panel], &x[r.column], &r.weights[0], r.columns/Lanes, r.columns%Lanes
			a.multiplyCut(b.rows, 1, nil)
		}
		result := choose(width == b.out[1], y, wide)
		for _, l := range b.left {
			a.x, a.xRow, a.dstRow, a.runs, a.tail, a.tiles = &l.weights[0], 4*l.columns, 4*width, l.columns/Lanes, l.columns%Lanes, 1
			for g := 0; g < len(b.right); g += groups {
				a.dst, a.dy = &result[l.row*width+g*Lanes], &half[g*panel+l.column*Lanes]
				runSummed(l.rows, min(groups, len(b.right)-g), &a)
			}
		}
		for row := 0; row < b.out[0] && width != b.out[1]; row++ {
			copy(y[row*b.out[1]:][:b.out[1]], wide[row*width:])
		}
	}
	return dst
}
