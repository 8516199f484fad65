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

// denseBlock is the most rows and columns of a block of weights.
const denseBlock = 384

// eachLines is [eachPart] in multiples of 16.
func eachLines(n, limit int, f func(start, size int)) {
	eachPart(n/Lanes, limit/Lanes, func(start, size int) { f(start*Lanes, size*Lanes) })
}

// eachBlock visits the blocks of weights in the order in which they are packed.
func (d Dense) eachBlock(f func(row, rows, column, columns int)) {
	eachLines(d.Out, denseBlock, func(row, rows int) {
		eachLines(d.In, denseBlock, func(column, columns int) { f(row, rows, column, columns) })
	})
}

// eachChain visits the chains of a block's columns, with the floats that a row has for each.
func (d Dense) eachChain(columns int, f func(start, size, floats int)) {
	if d.Int16 {
		f(0, columns, quantizedLen(columns))
		return
	}
	eachLines(columns, longestChain, func(start, size int) { f(start, size, size) })
}

// PackedLen is the length of packed weights.
func (d Dense) PackedLen() (n int) {
	d.eachBlock(func(_, rows, _, columns int) {
		d.eachChain(columns, func(_, _, floats int) { n += rows * floats })
	})
	return n
}

// Pack reorders w [Out][In], or [In][Out] if transposed, into dst: [block][chain][row][column].
func (d Dense) Pack(dst, w []float32, transposed bool) {
	checkLen("weights", len(w), d.In*d.Out)
	if transposed {
		turned := make([]float32, d.In*d.Out)
		Transpose(turned, w, d.In, d.Out)
		w = turned
	}
	d.eachBlock(func(row, rows, column, columns int) {
		d.eachChain(columns, func(start, size, floats int) {
			for o := row; o < row+rows; o++ {
				to, from := dst[:floats], w[o*d.In+column+start:][:size]
				if d.Int16 {
					toInt16(&to[0], &from[0], size, 1)
				} else {
					copy(to, from)
				}
				dst = dst[floats:]
			}
		})
	})
}

// denseTokens are multiplied together.
const denseTokens = 2

// ScratchLen is the length of the scratch of Run.
func (d Dense) ScratchLen() int { return (1 + denseTokens) * denseBlock * Lanes }

// Run sets a share of the tokens of y; w comes from Pack. A sum begins with that of Addend and Bias,
// to which the chains are added in their order, each of fused multiply-adds from 0, or exact in int16.
func (d Dense) Run(y DenseResult, x, w, scratch []float32, share Share) {
	in, out := d.In*Lanes, d.Out*Lanes
	from, to := share.span(len(x) / in)
	checkLen("result", len(y.Y), to*out)
	checkLen("packed weights", len(w), d.PackedLen())
	checkLen("scratch", len(scratch), d.ScratchLen())
	bias, quantized := cut(scratch, denseBlock*Lanes)
	d.eachBlock(func(row, rows, column, columns int) {
		if column == 0 && len(y.Bias) > 0 {
			for o, b := range y.Bias[row:][:rows] {
				fillLanes((*laneVector)(bias[o*Lanes:]), b)
			}
		}
		tiles, block := cutRows(rows), w
		for t := from; t < to; t += denseTokens {
			n := min(denseTokens, to-t)
			var lines ahead
			for next := t + n; next < min(to, t+n+denseTokens); next++ {
				lines.addAll(x[next*in+column*Lanes:][:columns*Lanes])
				lines.addAll(y.Y[next*out+row*Lanes:][:rows*Lanes])
				if column == 0 && len(y.Addend) > 0 {
					lines.addAll(y.Addend[next*out+row*Lanes:][:rows*Lanes])
				}
			}
			begun := column > 0 || y.begin(Extent{1, n, rows}, t*out+row*Lanes, out, bias)
			inputs, step := x[t*in+column*Lanes:], in
			if d.Int16 {
				walk(opCopy, Extent{1, n, columns}, View{Data: quantized, Row: columns * Lanes}, View{Data: inputs, Row: in}, View{}, nil)
				inputs, step = quantized, columns*Lanes
				for i := range n {
					lanesToInt16(inputs[i*step:], columns)
				}
			}
			w = block
			d.eachChain(columns, func(start, size, floats int) {
				words := choose(d.Int16, size/2, size)
				product := summedArgs{
					dst: &y.Y[t*out+row*Lanes], dstRow: 4 * Lanes, dstGroup: 4 * out, accumulate: begun || start > 0, quantized: d.Int16,
					x: &w[0], xRow: 4 * floats, xRun: 4 * Lanes, runs: words / Lanes, tail: words % Lanes,
					dy: &inputs[start*Lanes], dyRun: 4 * square, dyGroup: 4 * step,
				}
				product.multiplyCut(tiles, n, &lines)
				w = w[rows*floats:]
			})
		}
	})
}

// begin sets some features of some tokens, from an offset on, to what is added to them, and reports
// whether there is anything.
func (y DenseResult) begin(e Extent, offset, step int, bias []float32) bool {
	view := func(sequence []float32) View { return View{Data: sequence[offset:], Row: step} }
	switch {
	case len(y.Addend) > 0 && len(y.Bias) > 0:
		Add(e, view(y.Y), view(y.Addend), View{Data: bias})
	case len(y.Addend) > 0:
		Copy(e, view(y.Y), view(y.Addend))
	case len(y.Bias) > 0:
		Copy(e, view(y.Y), View{Data: bias})
	default:
		return false
	}
	return true
}
