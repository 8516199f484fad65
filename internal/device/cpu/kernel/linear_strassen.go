package kernel

// Strassen reports whether planes of h by w pixels go by Strassen's algorithm, whose transforms then cost less
// than they save. It is a function of the shape alone, for it decides about bits.
func (l Linear) Strassen(h, w int) bool {
	const leastChannels, leastPixels = 256, 32
	return !l.Packed && (l.In|l.Out)%(strassenParts*Lanes) == 0 && w%strassenParts == 0 && min(l.In, l.Out) >= leastChannels && h*w >= leastPixels
}

// strassenBlock bounds the rows and columns of the parts of a block of weights, whose positions stay in the third-level cache.
const strassenBlock = 160

// strassenRun is such a Run. Its parts are of one example: the pixels by their place among 4 adjacent ones, and the
// channels by that of their 16 among 64. Its rows and columns count those of one part.
type strassenRun struct {
	Linear
	LinearOperands
	weightBlock     // at work
	pixels      int // of a span, which are those of all parts
	// The scratch: transposed weights, the positions of the weights, and those of the pixels.
	staged, matrices, panels []float32
}

func (l Linear) planStrassen() *strassenRun {
	r := &strassenRun{Linear: l, pixels: fetchLen / Lanes} // what the products prefetch of a channel at once
	r.rows, r.columns = min(l.Out/strassenParts, strassenBlock), min(l.In/strassenParts, strassenBlock)
	return r
}

// The floats of a position's weights, of a pixel at a position, and of all pixels there. Odd numbers of
// lines spread the positions over the sets of the caches.
func (r *strassenRun) matrixLen() int { return r.rows*r.columns | Lanes }
func (r *strassenRun) panelLen() int  { return max(r.rows, r.columns) * Lanes }
func (r *strassenRun) step() int      { return r.pixels/strassenParts*r.panelLen() | Lanes }

func (r *strassenRun) stagedLen() int { return strassenParts * strassenParts * r.rows * Lanes }

func (r *strassenRun) scratchLen() int {
	return r.stagedLen() + strassenPositions*r.matrixLen() + (strassenPositions+1)*r.step()
}

func (r *strassenRun) run(o LinearOperands, scratch []float32, ofRows, ofPixels Share) {
	r.LinearOperands = o
	// The positions of fewer pixels stay in the second-level cache, but the weights pass more often, which
	// pays for a thread that has the third-level cache to itself.
	if _, groups := summedTile(); ofRows.Of*ofPixels.Of == 1 {
		r.pixels = groups * strassenParts
	}
	r.staged, scratch = cut(scratch, r.stagedLen())
	r.matrices, r.panels = cut(scratch, strassenPositions*r.matrixLen())
	all := newSpans(Extent{1, o.H, o.W}, r.pixels, o.Y, o.X)
	first, end := ofPixels.Span(all.len())
	if first == end {
		return
	}
	eachBlock(r.Out/strassenParts, strassenBlock, ofRows, func(row, rows int) {
		eachLines(r.In/strassenParts, strassenBlock, func(column, columns int) {
			r.weightBlock = weightBlock{row, rows, column, columns}
			r.transformWeights()
			for i := first; i < end; i++ {
				s := all.at(i)
				var lines ahead
				lines.add(s.in(o.Y).from(row*strassenParts), rows*strassenParts, 1)
				if i+1 < end {
					lines.add(all.at(i+1).in(o.X).from(column*strassenParts), columns*strassenParts, 1)
				}
				r.transformInput(s)
				r.multiply(s.n/strassenParts, &lines)
				r.transformOutput(s, len(o.Addend.Data) > 0 || column > 0)
			}
		})
	})
}

// transformWeights sets the matrices: [row][column] or, of transposed weights, [16 columns][row][column].
func (r *strassenRun) transformWeights() {
	const side = strassenParts * Lanes
	a := strassenArgs{position: 4 * r.matrixLen(), positionStep: 4 * Lanes, partStep: 4 * side}
	if !r.Transposed {
		a.partRow, a.n = 4*Lanes*r.In, r.columns/Lanes
		for o := range r.rows {
			a.parts, a.positions = &r.Weights[((r.row+o)/Lanes*side+o%Lanes)*r.In+r.column*strassenParts], &r.matrices[o*r.columns]
			a.run(strassenWeights)
		}
		return
	}
	a.partRow, a.n = 4*Lanes*side, Lanes
	for i := 0; i < r.columns; i += Lanes {
		for part := range strassenParts {
			transposeArgs{
				dst: &r.staged[part*Lanes], dstRow: 4 * side, dstStep: 4 * Lanes * side, n: strassenParts * r.rows / Lanes,
				src: &r.Weights[((r.column+i)*strassenParts+part*Lanes)*r.Out+r.row*strassenParts], srcRow: 4 * r.Out, srcStep: 4 * Lanes,
			}.run()
		}
		for o := 0; o < r.rows; o += Lanes {
			a.parts, a.positions = &r.staged[o*strassenParts*side], &r.matrices[i*r.rows+o*Lanes]
			a.run(strassenWeights)
		}
	}
}

// between transforms 16 rows or columns of a span's parts, from or to the panels.
func (r *strassenRun) between(op strassenOp, v View, pixels int, panels, bias []float32) {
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
func (r *strassenRun) transformInput(s span) {
	for i := 0; i < r.columns; i += Lanes {
		r.between(strassenInput, s.in(r.X).from((r.column+i)*strassenParts), s.n, r.panels[r.step()+i*Lanes:], noBias[:])
	}
}

func (r *strassenRun) multiply(pixels int, lines *ahead) {
	step, panel, rows := r.step(), r.panelLen(), cutRows(r.rows)
	a := summedArgs{dstRow: 4 * Lanes, dstGroup: 4 * panel, dyLane: 4 * Lanes, dyGroup: 4 * panel, runs: r.columns / Lanes, xRow: 4 * r.columns, xRun: 4 * Lanes}
	if r.Transposed {
		a.xRow, a.xRun = 4*Lanes, 4*Lanes*r.rows
	}
	for p := range strassenPositions {
		a.dst, a.x, a.dy = &r.panels[p*step], &r.matrices[p*r.matrixLen()], &r.panels[(p+1)*step]
		a.multiplyCut(rows, pixels, lines)
	}
}

func (r *strassenRun) transformOutput(s span, add bool) {
	for o := 0; o < r.rows; o += Lanes {
		channel, bias := (r.row+o)*strassenParts, noBias[:]
		if len(r.Bias) > 0 {
			bias = r.Bias[channel:][:len(noBias)]
		}
		r.between(choose(add, strassenOutputAdd, strassenOutput), s.in(r.Y).from(channel), s.n, r.panels[o*Lanes:], bias)
	}
}
