package kernel

// BlockedLinear is a 1x1 convolution. In and Out are multiples of 16.
//
// A large one goes by Strassen's algorithm. Its parts are of one example: the pixels by their place among 4
// adjacent ones, and the channels by that of their 16 among 64.
type BlockedLinear struct {
	In, Out, H, W int
	Transposed    bool // the weights are [In][Out], not [Out][In]
}

const (
	// linearRows and linearColumns bound the parts of a block of weights, whose positions stay in the third-level cache.
	linearRows, linearColumns = 160, 160
	// linearPixels at most go together: what the products prefetch of a channel at once.
	linearPixels = fetchLen / Lanes
)

// Strassen reports whether its transforms cost less than they save. It is a function of the shape alone,
// for it decides about bits.
func (l BlockedLinear) Strassen() bool {
	const leastChannels, leastPixels = 256, 32
	return (l.In|l.Out)%(strassenParts*Lanes) == 0 && l.W%strassenParts == 0 && min(l.In, l.Out) >= leastChannels && l.H*l.W >= leastPixels
}

// linearRun is a Run. Its rows and columns count those of one part.
type linearRun struct {
	BlockedLinear
	parts, positions int // of a side; of a block
	pixels           int // of a span, which are those of all parts
	weightBlock          // at work
	y, x             View
	w, bias          []float32
	// The scratch: transposed weights, the positions of the weights, and those of the pixels.
	staged, matrices, panels []float32
}

func (l BlockedLinear) plan() linearRun {
	r := linearRun{BlockedLinear: l, parts: 1, positions: 1, pixels: linearPixels}
	if l.Strassen() {
		r.parts, r.positions = strassenParts, strassenPositions
	}
	r.rows, r.columns = min(l.Out/r.parts, linearRows), min(l.In/r.parts, linearColumns)
	return r
}

// The floats of a position's weights, of a pixel at a position, and of all pixels there. Odd numbers of
// lines spread the positions over the sets of the caches.
func (r *linearRun) matrixLen() int { return r.rows*r.columns | Lanes }
func (r *linearRun) panelLen() int  { return max(r.rows, r.columns) * Lanes }
func (r *linearRun) step() int      { return r.pixels/r.parts*r.panelLen() | Lanes }

func (r *linearRun) stagedLen() int { return r.parts * r.parts * r.rows * Lanes }

// ScratchLen is the length of the scratch of Run.
func (l BlockedLinear) ScratchLen() int {
	r := l.plan()
	return r.stagedLen() + r.positions*r.matrixLen() + (r.positions+1)*r.step()
}

// Run sets a share of y's channels, or adds to them. The blocks of columns are added in their order, to
// the bias if there is one. A sum over a block's columns is one chain of fused multiply-adds from 0.
func (l BlockedLinear) Run(y, x View, w, bias, scratch []float32, accumulate bool, share Share) {
	y.check("convolution output", Extent{l.Out, l.H, l.W})
	x.check("convolution input", Extent{l.In, l.H, l.W})
	checkLen("weights", len(w), l.In*l.Out)
	checkLen("scratch", len(scratch), l.ScratchLen())
	if bias != nil {
		checkLen("bias", len(bias), l.Out)
		if accumulate {
			panic("kernel: a convolution starts from its bias or from y, not from both")
		}
	}
	r := l.plan()
	r.y, r.x, r.w, r.bias = y, x, w, bias
	// The positions of fewer pixels stay in the second-level cache, but the weights pass more often, which
	// pays for a thread that has the third-level cache to itself.
	if _, groups := summedTile(); l.Strassen() && share.Of <= 1 {
		r.pixels = groups * strassenParts
	}
	r.staged, scratch = cut(scratch, r.stagedLen())
	r.matrices, r.panels = cut(scratch, r.positions*r.matrixLen())
	all := newSpans(Extent{1, l.H, l.W}, r.pixels, y, x)
	ofRows, ofPixels := r.split(share)
	first, end := ofPixels.Span(all.len())
	if first == end {
		return
	}
	eachBlock(l.Out/r.parts, linearRows, ofRows, func(row, rows int) {
		eachLines(l.In/r.parts, linearColumns, func(column, columns int) {
			r.weightBlock = weightBlock{row, rows, column, columns}
			r.transformWeights()
			for i := first; i < end; i++ {
				s := all.at(i)
				var lines ahead
				r.expect(&lines, y, s, row, rows)
				if i+1 < end {
					r.expect(&lines, x, all.at(i+1), column, columns)
				}
				r.transformInput(s)
				r.multiply(s.n/r.parts, &lines)
				r.transformOutput(s, accumulate || column > 0)
			}
		})
	})
}

// split cuts a share both ways. Each share of the rows transforms the pixels again, and each of the pixels the weights.
func (l BlockedLinear) split(s Share) (rows, pixels Share) {
	const pixelCost = 10 // of transforming a pixel, in rows of weights
	n, best := max(1, s.Of), 1
	cost := func(ofRows int) int { return ofRows*l.H*l.W*pixelCost + n/ofRows*l.Out }
	for ofRows := 2; ofRows <= n; ofRows++ {
		if n%ofRows == 0 && cost(ofRows) < cost(best) {
			best = ofRows
		}
	}
	return Share{s.Index % best, best}, Share{s.Index / best, n / best}
}

// expect adds a span of some rows or columns to what is asked for.
func (r *linearRun) expect(lines *ahead, v View, s span, first, n int) {
	lines.add(s.in(v).from(first*r.parts), n*r.parts, 1)
}

// transformWeights sets the matrices: [row][column] or, of transposed weights, [16 columns][row][column].
func (r *linearRun) transformWeights() {
	side := r.parts * Lanes
	a := strassenArgs{position: 4 * r.matrixLen(), positionStep: 4 * Lanes}
	if !r.Transposed {
		for o := range r.rows {
			from, to := r.w[((r.row+o)/Lanes*side+o%Lanes)*r.In+r.column*r.parts:], r.matrices[o*r.columns:][:r.columns]
			if r.parts == 1 {
				copy(to, from)
				continue
			}
			a.parts, a.positions, a.partRow, a.partStep, a.n = &from[0], &to[0], 4*Lanes*r.In, 4*side, r.columns/Lanes
			a.run(strassenWeights)
		}
		return
	}
	for i := 0; i < r.columns; i += Lanes {
		matrix := r.matrices[i*r.rows:]
		to := choose(r.parts == 1, matrix, r.staged)
		for part := range r.parts {
			transposeArgs{
				dst: &to[part*Lanes], dstRow: 4 * side, dstStep: 4 * Lanes * side, n: r.parts * r.rows / Lanes,
				src: &r.w[((r.column+i)*r.parts+part*Lanes)*r.Out+r.row*r.parts], srcRow: 4 * r.Out, srcStep: 4 * Lanes,
			}.run()
		}
		for o := 0; o < r.rows && r.parts > 1; o += Lanes {
			a.parts, a.positions, a.partRow, a.partStep, a.n = &r.staged[o*r.parts*side], &matrix[o*Lanes], 4*Lanes*side, 4*side, Lanes
			a.run(strassenWeights)
		}
	}
}

// between transforms 16 rows or columns of a span's parts, from or to the panels.
func (r *linearRun) between(op strassenOp, v View, pixels int, panels, bias []float32) {
	a := strassenArgs{bias: &bias[0], partRow: 4 * Lanes * v.Chan, partStep: 4 * v.Chan, position: 4 * r.step(), positionStep: 4 * Lanes, n: Lanes}
	for p := range pixels / strassenParts {
		a.parts, a.positions = &v.Data[p*strassenParts*Lanes], &panels[p*r.panelLen()]
		a.run(op)
	}
}

// noBias is that of 16 rows of all parts.
var noBias [strassenParts * Lanes]float32

// transformInput sets the panels from the second position on. A position's results take the place of
// the inputs of the one before, which are in the caches and no longer needed.
func (r *linearRun) transformInput(s span) {
	x, panels := s.in(r.x).from(r.column*r.parts), r.panels[r.step():]
	if r.parts == 1 {
		for p := range s.n {
			Copy(Extent{1, r.columns, 1}, View{Data: panels[p*r.panelLen():], Row: Lanes}, View{Data: x.Data[p*Lanes:], Row: x.Chan})
		}
		return
	}
	for i := 0; i < r.columns; i += Lanes {
		r.between(strassenInput, x.from(i*r.parts), s.n, panels[i*Lanes:], noBias[:])
	}
}

func (r *linearRun) multiply(pixels int, lines *ahead) {
	step, panel, rows := r.step(), r.panelLen(), cutRows(r.rows)
	a := summedArgs{dstRow: 4 * Lanes, dstGroup: 4 * panel, dyLane: 4 * Lanes, dyGroup: 4 * panel, runs: r.columns / Lanes, xRow: 4 * r.columns, xRun: 4 * Lanes}
	if r.Transposed {
		a.xRow, a.xRun = 4*Lanes, 4*Lanes*r.rows
	}
	for p := range r.positions {
		a.dst, a.x, a.dy = &r.panels[p*step], &r.matrices[p*r.matrixLen()], &r.panels[(p+1)*step]
		a.multiplyCut(rows, pixels, lines)
	}
}

func (r *linearRun) transformOutput(s span, add bool) {
	y := s.in(r.y).from(r.row * r.parts)
	for o := 0; o < r.rows; o += Lanes {
		bias, y, panels := noBias[:], y.from(o*r.parts), r.panels[o*Lanes:]
		if r.bias != nil {
			bias = r.bias[(r.row+o)*r.parts:]
		}
		if r.parts > 1 {
			r.between(choose(add, strassenOutputAdd, strassenOutput), y, s.n, panels, bias)
			continue
		}
		to := View{Data: y.Data, Row: y.Chan}
		start := to
		if !add {
			start = View{Data: r.staged, Row: Lanes}
			for i := range Lanes {
				fillLanes(pixel(&r.staged[0], i*Lanes), bias[i])
			}
		}
		to.Chan, start.Chan = Lanes, choose(add, Lanes, 0)
		Add(Extent{s.n, Lanes, 1}, to, start, View{Data: panels, Chan: r.panelLen(), Row: Lanes})
	}
}
