package kernel

import "sync"

// A Banded is a separable map of flat planes, X to L X Rᵀ. It skips the zeros of L and R, so that a
// filter takes time in proportion to the pixels. Goroutines may share it.
type Banded struct {
	in, out     [2]int // height and width
	left, right []band
	scratch     sync.Pool
}

// A band is 16 rows of L or R, without the squares of zeros at both ends.
type band struct {
	from, runs int
	weights    []float32 // [row][column] of L, [column][row] of R
}

func wholeLanes(n int) int { return (n + Lanes - 1) / Lanes * Lanes }

// NewBanded takes L from axis 0 of weight, and R from axis 1.
func NewBanded(in, out [2]int, weight func(axis, to, from int) float32) *Banded {
	var bands [2][]band
	for axis := range bands {
		for first := 0; first < out[axis]; first += Lanes {
			rows, low, high := min(Lanes, out[axis]-first), in[axis]-1, 0
			for i := range rows * in[axis] {
				if weight(axis, first+i%rows, i/rows) != 0 {
					low, high = min(low, i/rows), i/rows
				}
			}
			b := band{from: low / Lanes * Lanes, runs: max(high, low)/Lanes - low/Lanes + 1}
			b.weights = make([]float32, b.runs*square)
			for row := range rows {
				for column := low - b.from; column <= high-b.from; column++ {
					b.weights[choose(axis == 0, row*b.runs*Lanes+column, column*Lanes+row)] = weight(axis, first+row, b.from+column)
				}
			}
			bands[axis] = append(bands[axis], b)
		}
	}
	size := (wholeLanes(in[0])+out[0])*wholeLanes(out[1]) + in[0]*in[1] + Lanes
	return &Banded{in, out, bands[0], bands[1], sync.Pool{New: func() any { return new(make([]float32, size)) }}}
}

// Apply maps one or more planes of finite numbers into dst, and returns the part that it wrote. dst may
// be planes if the sizes are equal.
func (b *Banded) Apply(dst, planes []float32) []float32 {
	scratch := b.scratch.Get().(*[]float32)
	defer b.scratch.Put(scratch)
	inArea, outArea, width, panel := b.in[0]*b.in[1], b.out[0]*b.out[1], wholeLanes(b.out[1]), wholeLanes(b.in[0])*Lanes
	half, rest := cut(*scratch, len(b.right)*panel)
	wide, padded := cut(rest, b.out[0]*width)
	dst = dst[:len(planes)/inArea*outArea]
	for i := range len(planes) / inArea {
		x, y := planes[i*inArea:][:inArea], dst[i*outArea:]
		if b.in[1]%Lanes != 0 { // the last row is read beyond its end
			copy(padded, x)
			x = padded
		}
		for g, r := range b.right {
			summedArgs{
				dst: &half[g*panel], dstRow: 4 * Lanes, x: &x[r.from], xRow: 4 * b.in[1], xRun: 4 * Lanes,
				dy: &r.weights[0], dyRun: 4 * square, runs: r.runs,
			}.multiply(b.in[0], 1)
		}
		result := choose(width == b.out[1], y, wide)
		for g, l := range b.left {
			summedArgs{
				dst: &result[g*Lanes*width], dstRow: 4 * width, dstGroup: 4 * Lanes, x: &l.weights[0], xRow: 4 * l.runs * Lanes, xRun: 4 * Lanes,
				dy: &half[l.from*Lanes], dyRun: 4 * square, dyGroup: 4 * panel, runs: l.runs,
			}.multiply(min(Lanes, b.out[0]-g*Lanes), len(b.right))
		}
		for row := 0; row < b.out[0] && width != b.out[1]; row++ {
			copy(y[row*b.out[1]:][:b.out[1]], wide[row*width:])
		}
	}
	return dst
}
