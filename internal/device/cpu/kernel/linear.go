package kernel

// Linear multiplies the channels of every pixel by a matrix. In and Out are multiples of 16. A sequence of
// tokens is a plane of one column, see [Sequence].
//
// A block of weights stays in the second-level cache while all pixels pass, and a chain's inputs
// of a few pixels in the first while the block's rows pass.
type Linear struct {
	In, Out    int
	Transposed bool // the weights are [In][Out], not [Out][In]
	// Packed weights come from Pack. Others are packed in the scratch, one block at a time.
	Packed bool
	// Int16 quantizes the inputs of a chain in each pixel and lane, and its packed weights in each row.
	Int16 bool
}

// Sequence views tokens [token][feature][16] of a width as a column of pixels.
func Sequence(data []float32, width int) View {
	return View{Data: data, Chan: Lanes, Row: width * Lanes}
}

// LinearOperands are planes of H by W pixels. Bias and Addend are added to Y unless they are empty.
// Addend may be Y. If the weights are not packed it must be Y, and excludes a Bias.
type LinearOperands struct {
	H, W          int
	Y, X, Addend  View
	Weights, Bias []float32
}

// These sizes decide about bits.
const (
	// Two blocks of packed weights fit the second-level cache: the one at work, and the next.
	linearRows, packedColumns = 192, 384
	packedChain               = 96  // floats or pairs
	unpackedColumns           = 160 // are one chain
)

const (
	linearPixels = 3  // are multiplied together
	linearCall   = 48 // rows of a call of the kernel, which prefetches from one place
	linearChain  = 2 * packedChain
)

// eachLines is [eachPart] in multiples of 16.
func eachLines(n, limit int, f func(start, size int)) {
	eachPart(n/Lanes, limit/Lanes, func(start, size int) { f(start*Lanes, size*Lanes) })
}

// A weightBlock is some rows and columns of the matrix.
type weightBlock struct{ row, rows, column, columns int }

// eachBlock visits the blocks of a share of the rows, in the order in which they are packed.
func (l Linear) eachBlock(share Share, f func(weightBlock)) {
	eachBlock(l.Out, linearRows, share, func(row, rows int) {
		eachLines(l.In, choose(l.Packed, packedColumns, unpackedColumns), func(column, columns int) { f(weightBlock{row, rows, column, columns}) })
	})
}

// eachChain visits the chains of a block's columns, with the floats that a row has for each.
func (l Linear) eachChain(b weightBlock, f func(column, size, floats int)) {
	eachLines(b.columns, choose(l.Packed && !l.Int16, packedChain, linearChain), func(start, size int) {
		f(b.column+start, size, choose(l.Int16, quantizedLen(size), size))
	})
}

func (l Linear) blockLen(b weightBlock) (n int) {
	l.eachChain(b, func(_, _, floats int) { n += b.rows * floats })
	return n
}

// PackedLen is the length of packed weights.
func (l Linear) PackedLen() (n int) {
	l.eachBlock(Share{}, func(b weightBlock) { n += l.blockLen(b) })
	return n
}

// Pack reorders w into dst: [block][chain][row][column].
func (l Linear) Pack(dst, w []float32) {
	checkLen("weights", len(w), l.In*l.Out)
	checkLen("packed weights", len(dst), l.PackedLen())
	l.eachBlock(Share{}, func(b weightBlock) { dst = l.packBlock(dst, w, b) })
}

// packBlock returns the rest of dst.
func (l Linear) packBlock(dst, w []float32, b weightBlock) []float32 {
	var lanes, rows [linearChain * Lanes]float32 // 16 rows of a chain, side by side and one after another
	l.eachChain(b, func(column, size, floats int) {
		for o := b.row; o < b.row+b.rows; o += Lanes {
			if l.Transposed {
				walk(opCopy, Extent{1, size, 1}, View{Data: lanes[:], Row: Lanes}, View{Data: w[column*l.Out+o:], Row: l.Out}, View{}, nil)
			} else {
				transposeArgs{dst: &lanes[0], dstRow: 4 * Lanes, dstStep: 4 * square, src: &w[o*l.In+column], srcRow: 4 * l.In, srcStep: 4 * Lanes, n: size / Lanes}.run()
			}
			if l.Int16 {
				lanesToInt16(lanes[:], size)
			}
			Transpose(rows[:], lanes[:], size, Lanes)
			for i := range Lanes {
				dst = dst[copy(dst, rows[i*size:][:floats]):]
			}
		}
	})
	return dst
}

// ScratchLen is the length of the scratch of Run on planes of h by w pixels.
func (l Linear) ScratchLen(h, w int) int {
	if l.Strassen(h, w) {
		return l.planStrassen().scratchLen()
	}
	return (linearRows+linearPixels*linearChain)*Lanes + choose(l.Packed, 0, linearRows*unpackedColumns)
}

// Run sets a share of Y. A sum begins with that of Addend and Bias, to which the chains are added in their
// order, each of fused multiply-adds from 0, or exact in int16.
func (l Linear) Run(o LinearOperands, scratch []float32, share Share) {
	o.Y.check("result", Extent{l.Out, o.H, o.W})
	o.X.check("input", Extent{l.In, o.H, o.W})
	checkLen("weights", len(o.Weights), l.PackedLen())
	checkLen("scratch", len(scratch), l.ScratchLen(o.H, o.W))
	if len(o.Bias) > 0 {
		checkLen("bias", len(o.Bias), l.Out)
	}
	if !l.Packed && len(o.Addend.Data) > 0 && (len(o.Bias) > 0 || &o.Addend.Data[0] != &o.Y.Data[0]) {
		panic("kernel: a product by unpacked weights starts from its bias or from y")
	}
	ofRows, ofPixels := l.split(share, o.H*o.W)
	if l.Strassen(o.H, o.W) {
		l.planStrassen().run(o, scratch, ofRows, ofPixels)
		return
	}
	from, to := ofPixels.Span(o.H * o.W)
	if from == to {
		return
	}
	r, packed := linearRun{Linear: l, LinearOperands: o}, o.Weights
	r.bias, scratch = cut(scratch, linearRows*Lanes)
	r.inputs, scratch = cut(scratch, linearPixels*linearChain*Lanes)
	l.eachBlock(ofRows, func(b weightBlock) {
		r.weightBlock = b
		var next []float32
		if l.Packed {
			r.w, packed = cut(packed, l.blockLen(b))
			next = packed[:min(len(packed), len(r.w))]
		} else {
			r.w = scratch
			l.packBlock(r.w, o.Weights, b)
		}
		if b.column == 0 && len(o.Bias) > 0 {
			for i, v := range o.Bias[b.row:][:b.rows] {
				fillLanes((*laneVector)(r.bias[i*Lanes:]), v)
			}
		}
		r.passPixels(from, to, next)
	})
}

// split cuts a share both ways. Each share of the rows reads the pixels again, and each of the pixels packs the weights again.
func (l Linear) split(s Share, pixels int) (ofRows, ofPixels Share) {
	const pixelCost = 10 // of a pixel, in rows of weights
	n, best := max(1, s.Of), 1
	cost := func(ofRows int) int { return ofRows*pixels*pixelCost + n/ofRows*l.Out }
	for ofRows := 2; ofRows <= n && !l.Packed; ofRows++ {
		if n%ofRows == 0 && cost(ofRows) < cost(best) {
			best = ofRows
		}
	}
	return Share{s.Index % best, best}, Share{s.Index / best, n / best}
}

// linearRun is a Run at one block.
type linearRun struct {
	Linear
	LinearOperands
	weightBlock
	w            []float32
	bias, inputs []float32 // of the block's rows in all lanes; of a chain
	lines        ahead
}

// passPixels takes the pixels [from, to) through the block, and meanwhile prefetches the next one.
func (r *linearRun) passPixels(from, to int, next []float32) {
	// Within a line, pixels are equally far apart.
	line := choose(r.W == 1 || r.X.Row == r.W*Lanes && r.Y.Row == r.W*Lanes, r.H*r.W, r.W)
	for start, end := from, 0; start < to; start = end {
		end = min(to, start-start%line+line)
		eachPart(end-start, linearPixels, func(first, n int) {
			first += start
			r.lines.reset()
			r.expect(first+n, min(to, first+n+linearPixels))
			r.lines.addAll(next[len(next)*(first-from)/(to-from) : len(next)*(first+n-from)/(to-from)])
			r.multiply(first, n)
		})
	}
}

// at views a plane from a pixel and a channel on, with the pixels of its line as channels, and its channels as rows.
func (r *linearRun) at(v View, pixel, channel int) View {
	return View{Data: v.Data[pixel/r.W*v.Row+pixel%r.W*Lanes+channel*v.Chan:], Chan: choose(r.W == 1, v.Row, Lanes), Row: v.Chan}
}

// expect asks for what the block takes of the pixels [from, to), if they are tokens. A plane's lie beside those at work.
func (r *linearRun) expect(from, to int) {
	for p := from; p < to && r.X.Chan == Lanes; p++ {
		r.lines.addAll(r.at(r.X, p, r.column).Data[:r.columns*Lanes], r.at(r.Y, p, r.row).Data[:r.rows*Lanes])
		if r.column == 0 && len(r.Addend.Data) > 0 {
			r.lines.addAll(r.at(r.Addend, p, r.row).Data[:r.rows*Lanes])
		}
	}
}

// begin sets the block's rows of n pixels to what is added to them, and reports whether there is anything.
func (r *linearRun) begin(first, n int) bool {
	e, y, bias := Extent{n, r.rows, 1}, r.at(r.Y, first, r.row), View{Data: r.bias, Row: Lanes}
	switch {
	case len(r.Addend.Data) > 0 && len(r.Bias) > 0:
		Add(e, y, r.at(r.Addend, first, r.row), bias)
	case len(r.Addend.Data) > 0:
		Copy(e, y, r.at(r.Addend, first, r.row))
	case len(r.Bias) > 0:
		Copy(e, y, bias)
	default:
		return false
	}
	return true
}

// multiply adds the block's products to n pixels. It copies a chain's inputs side by side, for where they
// lie they would share few sets of the cache.
func (r *linearRun) multiply(first, n int) {
	begun, w, y := r.column > 0 || r.begin(first, n), r.w, r.at(r.Y, first, r.row)
	r.eachChain(r.weightBlock, func(column, size, floats int) {
		step := size * Lanes
		Copy(Extent{n, size, 1}, View{Data: r.inputs, Chan: step, Row: Lanes}, r.at(r.X, first, column))
		for i := 0; i < n && r.Int16; i++ {
			lanesToInt16(r.inputs[i*step:], size)
		}
		words := choose(r.Int16, size/2, size)
		a := summedArgs{
			dstRow: 4 * y.Row, dstGroup: 4 * y.Chan, accumulate: begun, quantized: r.Int16,
			xRow: 4 * floats, xRun: 4 * Lanes, runs: words / Lanes, tail: words % Lanes, dyLane: 4 * Lanes, dyGroup: 4 * step,
		}
		for o := 0; o < r.rows; o += linearCall {
			a.dst, a.x, a.dy = &y.Data[o*y.Row], &w[o*floats], &r.inputs[0]
			a.multiplyDense(min(linearCall, r.rows-o), n, &r.lines)
		}
		begun, w = true, w[r.rows*floats:]
	})
}
