package kernel

import "fmt"

// The gradient of a convolution's weights, summed over the examples, is a product of
// matrices whose inner index runs over pixels and lanes alike. The gradient of the result is
// transposed for it, so that a register holds 16 output channels of one example, which the
// inputs multiply one by one: sums take a sixteenth of the room of [LaneProduct]'s, and need
// no [SumLanes].

// SummedGeometry lists what [NewSummedSpec] needs, in the terms of [ConvGeometry]: DY is the
// gradient of its Dst. Cout must be at least 16.
type SummedGeometry struct {
	Cin, Cout             int
	Taps                  []int32
	Rows, Cols            int
	XBase, XChan          int
	XRow, XPix            int
	DYBase, DYChan, DYRow int
}

// SummedSpec describes one gradient of weights. It is made once by [NewSummedSpec] and then
// read-only.
type SummedSpec struct {
	SummedGeometry
	groups      int // of 16 output channels; the last one overlaps the one before
	xLen, dyLen int // floats that x and dy must hold
}

// NewSummedSpec precomputes the offsets of a gradient and the buffer sizes it needs.
func NewSummedSpec(g SummedGeometry) *SummedSpec {
	low, high := extremes(g.Taps)
	if g.Cout < Lanes || min(g.Cin, g.Rows, g.Cols) < 1 || min(g.XBase+low, g.XChan, g.XRow, g.XPix, g.DYBase, g.DYChan, g.DYRow) < 0 {
		panic(fmt.Sprintf("kernel: no summed gradient of %+v", g))
	}
	s := &SummedSpec{SummedGeometry: g, groups: (g.Cout + Lanes - 1) / Lanes}
	s.xLen = g.XBase + (g.Cin-1)*g.XChan + (g.Rows-1)*g.XRow + (g.Cols-1)*g.XPix + high + Lanes
	s.dyLen = g.DYBase + (g.Cout-1)*g.DYChan + (g.Rows-1)*g.DYRow + g.Cols*Lanes
	return s
}

// square is the floats of 16 channels of a pixel.
const square = Lanes * Lanes

// summedPixels of a row are multiplied together: 16 KiB of two groups of output channels
// stay in the first-level cache while the inputs pass.
const summedPixels = 8

// firstChannel is the first output channel of a group.
func (s *SummedSpec) firstChannel(group int) int { return min(group*Lanes, s.Cout-Lanes) }

// sumsLen is the floats of a group's sums, [input channel][tap][16], in whole squares.
func (s *SummedSpec) sumsLen() int { return (s.Cin*len(s.Taps) + Lanes - 1) / Lanes * square }

// ScratchLen is the length of the scratch of [SummedGradient].
func (s *SummedSpec) ScratchLen() int {
	return (s.groups+1)*s.sumsLen() + s.groups*summedPixels*square
}

// SummedGradient adds to dst[o][i][tap] the sum over all pixels and lanes of dy[o] times
// x[i] at the tap. x and dy start at the beginning of their buffers, scratch is overwritten.
// Each block of pixels is one chain of fused multiply-adds from 0 in the order
// of pixels and lanes; blocks are added in their order, and dst last.
func SummedGradient(dst, dy, x, scratch []float32, s *SummedSpec) {
	checkLen("gradient of weights", len(dst), s.Cout*s.Cin*len(s.Taps))
	checkLen("convolution input", len(x), s.xLen)
	checkLen("gradient of a convolution", len(dy), s.dyLen)
	checkLen("scratch", len(scratch), s.ScratchLen())
	sums, rest := cut(scratch, s.groups*s.sumsLen())
	rows, transposed := cut(rest, s.sumsLen())
	for r := range s.Rows {
		eachPart(s.Cols, summedPixels, func(c, n int) {
			for g := range s.groups {
				s.transpose(transposed[g*n*square:], dy, g, r*s.DYRow+c*Lanes, n)
			}
			for t, tap := range s.Taps {
				summedArgs{
					dst: &sums[t*Lanes], dstRow: 4 * len(s.Taps) * Lanes, dstGroup: 4 * s.sumsLen(), accumulate: r+c > 0,
					x: &x[s.XBase+r*s.XRow+c*s.XPix+int(tap)], xRow: 4 * s.XChan, xRun: 4 * s.XPix,
					dy: &transposed[0], dyLane: 4 * Lanes, dyGroup: 4 * n * square, runs: n,
				}.multiply(s.Cin, s.groups)
			}
		})
	}
	for g := range s.groups {
		s.addGroup(dst, sums[g*s.sumsLen():], rows, g)
	}
}

// cut parts a slice after n elements.
func cut[T any](s []T, n int) (first, rest []T) { return s[:n], s[n:] }

// transpose sets dst[pixel][lane][channel] to n adjacent pixels of a group of dy.
func (s *SummedSpec) transpose(dst, dy []float32, group, pixel, n int) {
	transposeArgs{
		dst: &dst[0], dstRow: 4 * Lanes, dstStep: 4 * square, n: n,
		src: &dy[s.DYBase+s.firstChannel(group)*s.DYChan+pixel], srcRow: 4 * s.DYChan, srcStep: 4 * Lanes,
	}.run()
}

// addGroup adds a group's sums to its output channels of dst, by way of rows.
func (s *SummedSpec) addGroup(dst, sums, rows []float32, group int) {
	each, step := s.Cin*len(s.Taps), s.sumsLen()/Lanes
	transposeArgs{
		dst: &rows[0], dstRow: 4 * step, dstStep: 4 * Lanes, n: step / Lanes,
		src: &sums[0], srcRow: 4 * Lanes, srcStep: 4 * square,
	}.run()
	first := s.firstChannel(group)
	for o := group * Lanes; o < first+Lanes; o++ {
		AddScaled(dst[o*each:][:each], 1, rows[(o-first)*step:][:each])
	}
}

// transposeArgs are the arguments of the transposition of n squares of 16x16 floats. Steps
// are in bytes.
type transposeArgs struct {
	dst, src         *float32
	dstRow, srcRow   int
	dstStep, srcStep int // between squares
	n                int
}

// run has one kernel for all levels of a processor: shuffles within halves of a register are as
// fast as the loads and stores around them.
func (a transposeArgs) run() {
	if active == portable {
		transposePortable(&a)
		return
	}
	levelKernels[baseline].transpose.run(&a)
}

// reversed undoes a.
func (a transposeArgs) reversed() transposeArgs {
	return transposeArgs{dst: a.src, src: a.dst, dstRow: a.srcRow, srcRow: a.dstRow, dstStep: a.srcStep, srcStep: a.dstStep, n: a.n}
}

// summedArgs are the arguments of
//
//	dst[row][group][16] (+)= Σ_run Σ_lane x[row][run][lane] · dy[group][run][lane][16].
//
// After the whole runs may come one of tail lanes. Steps are in bytes. The assembly computes
// several tiles of rows, one below another.
type summedArgs struct {
	dst, x, dy       *float32
	dstRow, dstGroup int
	xRow, xRun       int
	dyLane, dyGroup  int
	runs, tail       int
	tiles            int
	accumulate       bool
	quantized        bool // see int16ProductPortable
	// The first fetches runs, tails included, prefetch 8 lines each, a step apart from fetch on. The
	// assembly counts them down.
	fetch              *float32
	fetchStep, fetches int
}

// rowTiles is how the rows of a product are cut: so many tiles of so many rows, twice.
type rowTiles [2]struct{ rows, tiles int }

func cutRows(rows int) (t rowTiles) {
	most, _ := summedTile()
	eachRun(rows, most, func(start, size, parts int) {
		run := &t[min(start, 1)]
		run.rows, run.tiles = size, parts
	})
	return t
}

// cutEights is cutRows for float32, in tiles of 8 rows where it can, which need fewer loads.
func cutEights(rows int) rowTiles {
	if hasEightRows() && rows%8 == 0 {
		return rowTiles{{8, rows / 8}}
	}
	return cutRows(rows)
}

func (a summedArgs) multiply(rows, groups int) { a.multiplyCut(cutRows(rows), groups, nil) }

// multiplyCut keeps some groups in the first-level cache while all rows pass. It changes the
// pointers of a.
func (a *summedArgs) multiplyCut(rows rowTiles, groups int, lines *ahead) {
	_, most := summedTile()
	dst, x, dy := a.dst, a.x, a.dy
	for group := 0; group < groups; group += most {
		row := 0
		for _, run := range rows {
			if a.tiles = run.tiles; a.tiles > 0 {
				a.dst, a.x, a.dy = offset(dst, (row*a.dstRow+group*a.dstGroup)/4), offset(x, row*a.xRow/4), offset(dy, group*a.dyGroup/4)
				lines.share(a)
				if a.quantized {
					runInt16Product(run.rows, min(most, groups-group), a)
				} else {
					runSummed(run.rows, min(most, groups-group), a)
				}
				row += run.rows * run.tiles
			}
		}
	}
}

func runSummed(rows, groups int, a *summedArgs) {
	if active == portable {
		summedPortable(rows, groups, a)
		return
	}
	if panel := assembly().summedPanel[rows][groups]; panel != 0 && a.dyLane == 4*Lanes {
		panel.run(a)
		return
	}
	assembly().summed[rows][groups].run(a)
}
