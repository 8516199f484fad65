package kernel

// Dense multiplies every token of a sequence [token][feature][16] by a matrix. In and Out are
// multiples of 16.
//
// A block of weights stays in the second-level cache while all tokens pass, and a chain's inputs
// of a few tokens in the first while the block's rows pass.
type Dense struct {
	In, Out int
	// Int16 quantizes the inputs of a chain in each token and lane, and its weights in each row.
	Int16 bool
}

// DenseResult is the sequence that is set, and what is added unless it is empty: a number for each
// feature, and a sequence, which may be Y.
type DenseResult struct{ Y, Bias, Addend []float32 }

const (
	// Two blocks of weights fit the second-level cache: the one at work, and the next.
	denseRows, denseColumns = 192, 384
	denseChain              = 96 // floats or pairs
	denseTokens             = 3  // are multiplied together
	denseCall               = 48 // rows of a call of the kernel, which prefetches from one place
)

// eachLines is [eachPart] in multiples of 16.
func eachLines(n, limit int, f func(start, size int)) {
	eachPart(n/Lanes, limit/Lanes, func(start, size int) { f(start*Lanes, size*Lanes) })
}

// A weightBlock is some rows and columns of the matrix.
type weightBlock struct{ row, rows, column, columns int }

// eachBlock visits the blocks in the order in which they are packed.
func (d Dense) eachBlock(f func(weightBlock)) {
	eachLines(d.Out, denseRows, func(row, rows int) {
		eachLines(d.In, denseColumns, func(column, columns int) { f(weightBlock{row, rows, column, columns}) })
	})
}

// eachChain visits the chains of a block's columns, with the floats that a row has for each.
func (d Dense) eachChain(b weightBlock, f func(column, size, floats int)) {
	eachLines(b.columns, choose(d.Int16, 2*denseChain, denseChain), func(start, size int) {
		f(b.column+start, size, choose(d.Int16, quantizedLen(size), size))
	})
}

func (d Dense) blockLen(b weightBlock) (n int) {
	d.eachChain(b, func(_, _, floats int) { n += b.rows * floats })
	return n
}

// PackedLen is the length of packed weights.
func (d Dense) PackedLen() (n int) {
	d.eachBlock(func(b weightBlock) { n += d.blockLen(b) })
	return n
}

// Pack reorders w [Out][In], or [In][Out] if transposed, into dst: [block][chain][row][column].
func (d Dense) Pack(dst, w []float32, transposed bool) {
	checkLen("weights", len(w), d.In*d.Out)
	checkLen("packed weights", len(dst), d.PackedLen())
	var lanes, rows [2 * denseChain * Lanes]float32 // 16 rows of a chain, side by side and one after another
	d.eachBlock(func(b weightBlock) {
		d.eachChain(b, func(column, size, floats int) {
			for o := b.row; o < b.row+b.rows; o += Lanes {
				if transposed {
					walk(opCopy, Extent{1, size, 1}, View{Data: lanes[:], Row: Lanes}, View{Data: w[column*d.Out+o:], Row: d.Out}, View{}, nil)
				} else {
					transposeArgs{dst: &lanes[0], dstRow: 4 * Lanes, dstStep: 4 * square, src: &w[o*d.In+column], srcRow: 4 * d.In, srcStep: 4 * Lanes, n: size / Lanes}.run()
				}
				if d.Int16 {
					lanesToInt16(lanes[:], size)
				}
				Transpose(rows[:], lanes[:], size, Lanes)
				for i := range Lanes {
					dst = dst[copy(dst, rows[i*size:][:floats]):]
				}
			}
		})
	})
}

// ScratchLen is the length of the scratch of Run.
func (d Dense) ScratchLen() int { return (denseRows + denseTokens*2*denseChain) * Lanes }

// Run sets a share of the tokens of y; w comes from Pack. A sum begins with that of Addend and Bias,
// to which the chains are added in their order, each of fused multiply-adds from 0, or exact in int16.
func (d Dense) Run(y DenseResult, x, w, scratch []float32, share Share) {
	from, to := share.Span(len(x) / (d.In * Lanes))
	checkLen("result", len(y.Y), to*d.Out*Lanes)
	checkLen("packed weights", len(w), d.PackedLen())
	checkLen("scratch", len(scratch), d.ScratchLen())
	if from == to {
		return
	}
	r := denseRun{Dense: d, DenseResult: y, x: x}
	r.bias, r.inputs = cut(scratch, denseRows*Lanes)
	d.eachBlock(func(b weightBlock) {
		r.weightBlock = b
		r.w, w = cut(w, d.blockLen(b))
		if b.column == 0 && len(y.Bias) > 0 {
			for o, v := range y.Bias[b.row:][:b.rows] {
				fillLanes((*laneVector)(r.bias[o*Lanes:]), v)
			}
		}
		next := w[:min(len(w), len(r.w))]
		eachPart(to-from, denseTokens, func(first, n int) {
			r.lines.reset()
			r.expect(from+first+n, min(to, from+first+n+denseTokens))
			r.lines.addAll(next[len(next)*first/(to-from) : len(next)*(first+n)/(to-from)])
			r.multiply(from+first, n)
		})
	})
}

// denseRun is a Run at one block.
type denseRun struct {
	Dense
	DenseResult
	weightBlock
	x, w         []float32
	bias, inputs []float32 // of the block's rows in all lanes; of a chain
	lines        ahead
}

// rowsOf views the block's rows of a sequence of results, from a token on.
func (r *denseRun) rowsOf(sequence []float32, token int) View {
	return View{Data: sequence[(token*r.Out+r.row)*Lanes:], Row: r.Out * Lanes}
}

// expect asks for what the block takes of the tokens [from, to).
func (r *denseRun) expect(from, to int) {
	for t := from; t < to; t++ {
		r.lines.addAll(r.x[(t*r.In+r.column)*Lanes:][:r.columns*Lanes])
		r.lines.addAll(r.rowsOf(r.Y, t).Data[:r.rows*Lanes])
		if r.column == 0 && len(r.Addend) > 0 {
			r.lines.addAll(r.rowsOf(r.Addend, t).Data[:r.rows*Lanes])
		}
	}
}

// begin sets the block's rows of n tokens to what is added to them, and reports whether there is anything.
func (r *denseRun) begin(first, n int) bool {
	e, y, bias := Extent{1, n, r.rows}, r.rowsOf(r.Y, first), View{Data: r.bias}
	switch {
	case len(r.Addend) > 0 && len(r.Bias) > 0:
		Add(e, y, r.rowsOf(r.Addend, first), bias)
	case len(r.Addend) > 0:
		Copy(e, y, r.rowsOf(r.Addend, first))
	case len(r.Bias) > 0:
		Copy(e, y, bias)
	default:
		return false
	}
	return true
}

// multiply adds the block's products to n tokens. It copies a chain's inputs side by side, for in the
// sequence they would share few sets of the cache.
func (r *denseRun) multiply(first, n int) {
	begun, w, y := r.column > 0 || r.begin(first, n), r.w, r.rowsOf(r.Y, first)
	r.eachChain(r.weightBlock, func(column, size, floats int) {
		step := size * Lanes
		Copy(Extent{1, n, size}, View{Data: r.inputs, Row: step}, View{Data: r.x[(first*r.In+column)*Lanes:], Row: r.In * Lanes})
		for i := 0; i < n && r.Int16; i++ {
			lanesToInt16(r.inputs[i*step:], size)
		}
		words := choose(r.Int16, size/2, size)
		a := summedArgs{
			dstRow: 4 * Lanes, dstGroup: 4 * y.Row, accumulate: begun, quantized: r.Int16,
			xRow: 4 * floats, xRun: 4 * Lanes, runs: words / Lanes, tail: words % Lanes, dyLane: 4 * Lanes, dyGroup: 4 * step,
		}
		for o := 0; o < r.rows; o += denseCall {
			a.dst, a.x, a.dy = &y.Data[o*Lanes], &w[o*floats], &r.inputs[0]
			a.multiplyDense(min(denseCall, r.rows-o), n, &r.lines)
		}
		begun, w = true, w[r.rows*floats:]
	})
}
