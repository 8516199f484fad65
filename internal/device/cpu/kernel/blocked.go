package kernel

// The convolutions of this file read weights in PyTorch's order, and pack one block of them at a time into
// their scratch. Threads share the output channels, so each block is packed once in a run.

// eachBlock visits a share of n channels in blocks of whole lines, of limit channels at most.
func eachBlock(n, limit int, share Share, f func(first, size int)) {
	from, to := share.Span(wholeLanes(n) / Lanes)
	eachPart(to-from, limit/Lanes, func(start, size int) {
		first := (from + start) * Lanes
		f(first, min(size*Lanes, n-first))
	})
}

// BlockedLinear is a 1x1 convolution. In and Out are multiples of 16.
type BlockedLinear struct {
	In, Out, H, W int
	Transposed    bool // the weights are [In][Out], not [Out][In]
}

// linearPixels are what the products prefetch of a channel at once.
const linearPixels = 8

// ScratchLen is the length of the scratch of Run.
func (BlockedLinear) ScratchLen() int { return denseRows * (denseColumns + Lanes) }

// Run sets a share of y's channels, or adds to them. A sum begins with the bias, unless that is nil, to
// which chains of fused multiply-adds from 0 are added in their order.
func (l BlockedLinear) Run(y, x View, w, bias, scratch []float32, accumulate bool, share Share) {
	y.check("convolution output", Extent{l.Out, l.H, l.W})
	x.check("convolution input", Extent{l.In, l.H, l.W})
	checkLen("weights", len(w), l.In*l.Out)
	checkLen("scratch", len(scratch), l.ScratchLen())
	offsets, packed := cut(scratch, denseRows*Lanes)
	all := newSpans(Extent{1, l.H, l.W}, linearPixels, y, x)
	eachBlock(l.Out, denseRows, share, func(row, rows int) {
		for o := 0; o < rows && bias != nil; o++ {
			fillLanes((*laneVector)(offsets[o*Lanes:]), bias[row+o])
		}
		eachBlock(l.In, denseColumns, Share{}, func(column, columns int) {
			b := weightBlock{row, rows, column, columns}
			l.pack(packed, w, b)
			y, x := y.from(row), x.from(column)
			for i := range all.len() {
				s := all.at(i)
				var lines ahead
				if i+1 < all.len() {
					lines.add(all.at(i+1).in(x), columns, 1)
					lines.add(all.at(i+1).in(y), rows, 1)
				}
				if column == 0 && bias != nil {
					Copy(Extent{s.n, rows, 1}, View{Data: s.in(y).Data, Chan: Lanes, Row: y.Chan}, View{Data: offsets, Row: Lanes})
				}
				b.multiply(s.in(y), s.in(x), packed, s.n, accumulate || column > 0 || bias != nil, &lines)
			}
		})
	})
}

// pack sets dst [rows][columns] to a block of the weights.
func (l BlockedLinear) pack(dst, w []float32, b weightBlock) {
	if !l.Transposed {
		for o := range b.rows {
			copy(dst[o*b.columns:][:b.columns], w[(b.row+o)*l.In+b.column:])
		}
		return
	}
	for i := 0; i < b.columns; i += Lanes {
		transposeArgs{
			dst: &dst[i], dstRow: 4 * b.columns, dstStep: 4 * Lanes * b.columns, n: b.rows / Lanes,
			src: &w[(b.column+i)*l.Out+b.row], srcRow: 4 * l.Out, srcStep: 4 * Lanes,
		}.run()
	}
}

// multiply applies the block, as pack has left it, to the first pixels of x and y.
func (b weightBlock) multiply(y, x View, w []float32, pixels int, accumulate bool, lines *ahead) {
	rows := cutRows(b.rows)
	eachLines(b.columns, longestChain, func(k, size int) {
		a := summedArgs{
			dst: &y.Data[0], dstRow: 4 * y.Chan, dstGroup: 4 * Lanes, accumulate: accumulate || k > 0,
			x: &w[k], xRow: 4 * b.columns, xRun: 4 * Lanes, runs: size / Lanes,
			dy: &x.Data[k*x.Chan], dyLane: 4 * x.Chan, dyGroup: 4 * Lanes,
		}
		a.multiplyCut(rows, pixels, lines)
	})
}

// A BlockedConv is a [TiledConv] in float32 of any number of channels.
type BlockedConv struct {
	*Tiling
	Cin, Cout int
}

// A TiledLayer is the weights of one part of a [BlockedConv].
type TiledLayer struct {
	TiledPart
	W []float32
}

// blockChannels bounds both sides of a block: its transformed weights fit the third-level cache, and
// transforming the pixels again for each block costs a twentieth of the products. 320 channels and an adapter fit.
const blockChannels = 336

// BlockedPays is [TilingPays] for a [BlockedConv].
func BlockedPays(cin, cout, rows, cols int) bool {
	return min(rows, cols) >= leastTile && min(cin, cout) >= Lanes
}

// NewBlockedConv covers a plane of at least 3x3 pixels.
func NewBlockedConv(cin, cout, rows, cols int) BlockedConv {
	return BlockedConv{NewTiling(rows, cols, manyPairs), cin, cout}
}

func (c BlockedConv) largest() TiledConv {
	return TiledConv{Tiling: c.Tiling, Cin: min(c.Cin, blockChannels), Cout: min(c.Cout, blockChannels)}
}

// ScratchLen is the length of the scratch of Run.
func (c BlockedConv) ScratchLen() int {
	return wholeLanes(c.largest().PackedLen()+c.positions()*Lanes) + c.largest().ScratchLen()
}

// Run overwrites a share of the channels of the results. The blocks of input channels are added in their order.
func (c BlockedConv) Run(results []TiledResult, inputs []TiledInput, layers []TiledLayer, scratch []float32, share Share) {
	checkLen("scratch", len(scratch), c.ScratchLen())
	packed, scratch := cut(scratch, c.ScratchLen()-c.largest().ScratchLen())
	eachBlock(c.Cout, blockChannels, share, func(row, rows int) {
		to := resultChannels(results, row, rows)
		eachBlock(c.Cin, blockChannels, Share{}, func(column, columns int) {
			block := TiledConv{Tiling: c.Tiling, Cin: columns, Cout: rows}
			for _, l := range layers {
				l.packInto(packed, block, row, column)
			}
			block.Run(to, inputChannels(inputs, column, columns), packed, scratch, Share{})
			for i, y := range to {
				to[i] = TiledResult{View: y.View, Channels: y.Channels, Addend: y.View}
			}
		})
	})
}

// overlap returns which of n channels from at on lie among those of a block: the first, counted from at, and how many.
func overlap(at, n, first, size int) (from, count int) {
	from = max(0, first-at)
	return from, min(n, first+size-at) - from
}

// packInto transforms what a block, which begins at a row and a column, has of the layer.
func (l TiledLayer) packInto(dst []float32, block TiledConv, row, column int) {
	o, cout := overlap(l.Row, l.Cout, row, block.Cout)
	i, cin := overlap(l.Column, l.Cin, column, block.Cin)
	if cout > 0 && cin > 0 {
		outStep, inStep := l.steps()
		part := TiledPart{Row: l.Row + o - row, Column: l.Column + i - column, Cout: cout, Cin: cin, Backward: l.Backward}
		block.pack(dst, l.W[o*outStep+i*inStep:], part, outStep, inStep)
	}
}

func resultChannels(results []TiledResult, first, size int) (part []TiledResult) {
	at := 0
	for _, y := range results {
		c, n := overlap(at, y.Channels, first, size)
		if at += y.Channels; n <= 0 {
			continue
		}
		if y.Bias != nil {
			y.Bias = y.Bias[c:]
		}
		part = append(part, TiledResult{y.from(c), n, y.Bias, y.Vector.from(c), y.Addend.from(c)})
	}
	return part
}

func inputChannels(inputs []TiledInput, first, size int) (part []TiledInput) {
	at := 0
	for _, x := range inputs {
		c, n := overlap(at, x.Channels, first, size)
		if at += x.Channels; n > 0 {
			part = append(part, TiledInput{x.from(c), n, x.Border})
		}
	}
	return part
}
