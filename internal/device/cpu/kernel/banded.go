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
	b := &Banded{in: in, out: out, rows: cutEights(in[0])}
	for row := 0; row < out[1]; row += Lanes {
		b.right = append(b.right, newBand(1, row, min(Lanes, out[1]-row), in[1], weight))
	}
	row := 0
	for _, run := range choose(len(b.right) == 1, cutEights, cutRows)(out[0]) { // more rows have more zeros
		for range run.tiles {
			b.left, row = append(b.left, newBand(0, row, run.rows, in[0], weight)), row+run.rows
		}
	}
	b.scratch.New = func() any { return new(make([]float32, (in[0]+out[0])*wholeLanes(out[1]))) }
	return b
}

// Apply maps one or more planes of finite numbers into dst, and returns the part that it wrote. dst may
// be planes if the sizes are equal.
func (b *Banded) Apply(dst, planes []float32) []float32 { return b.run(dst, planes, false) }

// Add is Apply that adds to dst.
func (b *Banded) Add(dst, planes []float32) { b.run(dst, planes, true) }

func (b *Banded) run(dst, planes []float32, add bool) []float32 {
	scratch := b.scratch.Get().(*[]float32)
	defer b.scratch.Put(scratch)
	inArea, outArea, panel, whole := b.in[0]*b.in[1], b.out[0]*b.out[1], b.in[0]*Lanes, b.out[1]%Lanes == 0
	half, padded := cut(*scratch, len(b.right)*panel)
	_, groups := summedTile()
	var a summedArgs
	a.dstGroup, a.xRun, a.dyLane, a.dyGroup = 4*Lanes, 4*Lanes, 4*Lanes, 4*panel
	written := 0
	for ; len(planes) >= inArea; planes, written = planes[inArea:], written+outArea {
		a.dstRow, a.xRow, a.accumulate = 4*Lanes, 4*b.in[1], false
		for g, r := range b.right {
			a.dst, a.x, a.dy, a.runs, a.tail = &half[g*panel], &planes[r.column], &r.weights[0], r.columns/Lanes, r.columns%Lanes
			a.multiplyCut(b.rows, 1, nil)
		}
		y := dst[written:][:outArea]
		result := choose(whole, y, padded)
		a.dstRow, a.accumulate = 4*b.out[1], add && whole
		for _, l := range b.left {
			a.x, a.xRow, a.runs, a.tail, a.tiles = &l.weights[0], 4*l.columns, l.columns/Lanes, l.columns%Lanes, 1
			// The last group goes first, for it may reach into the next row.
			for end := len(b.right); end > 0; end -= groups {
				g := max(end-groups, 0)
				a.dst, a.dy = &result[l.row*b.out[1]+g*Lanes], &half[g*panel+l.column*Lanes]
				runSummed(l.rows, end-g, &a)
			}
		}
		if !whole && add {
			AddScaled(y, 1, padded[:outArea])
		} else if !whole {
			copy(y, padded)
		}
	}
	return dst[:written]
}
