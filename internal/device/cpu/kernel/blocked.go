package kernel

// BlockedConv reads weights in PyTorch's order, and packs one block of them at a time into its scratch.

// eachBlock visits a share of n channels in blocks of whole lines, of limit channels at most.
func eachBlock(n, limit int, share Share, f func(first, size int)) {
	from, to := share.Span(wholeLanes(n) / Lanes)
	eachPart(to-from, limit/Lanes, func(start, size int) {
		first := (from + start) * Lanes
		f(first, min(size*Lanes, n-first))
	})
}

// A BlockedConv is a [TiledConv] in float32 of any number of channels. Threads share its output channels.
type BlockedConv struct {
	*Tiling
	Cin, Cout int
}

// A TiledLayer is the weights of one part of a [BlockedConv].
type TiledLayer struct {
	TiledPart
	W []float32
}

const (
	// blockedTiles share a transform of the weights.
	blockedTiles = 12
	// blockedLines of transformed inputs stay in the third-level cache while all weights pass.
	blockedLines = 128 << 10
	// blockedRows of the weights are transformed together, for one chain.
	blockedRows = 48
)

// BlockedPays is [TilingPays] for a [BlockedConv].
func BlockedPays(cin, cout, rows, cols int) bool {
	return min(rows, cols) >= leastTile && min(cin, cout) >= Lanes
}

// NewBlockedConv covers a plane of at least 3x3 pixels. Since it keeps no transformed weights, it takes the largest tiles.
func NewBlockedConv(cin, cout, rows, cols int) BlockedConv {
	return BlockedConv{NewTiling(rows, cols, 1), cin, cout}
}

// group is the most tiles that go together, and columns the most input channels that are transformed for them at once.
func (c BlockedConv) group() int {
	groups := (len(c.tiles) + blockedTiles - 1) / blockedTiles
	return (len(c.tiles) + groups - 1) / groups
}

func (c BlockedConv) columns() int {
	return min(wholeLanes(c.Cin), wholeLanes(blockedLines/(c.group()*c.positions())))
}

// step is the floats between the positions of so many channels, [tile][channel], in an odd number of lines.
func (c BlockedConv) step(channels int) int { return c.group()*channels*Lanes | Lanes }

func (c BlockedConv) packedLen() int {
	return TiledConv{Tiling: c.Tiling, Cin: longestChain, Cout: blockedRows}.PackedLen()
}

// ScratchLen is the length of the scratch of Run.
func (c BlockedConv) ScratchLen() int {
	chains := (c.columns() + longestChain - 1) / longestChain
	return halfLen + blockedRows*Lanes + c.packedLen() + c.positions()*(c.step(blockedRows)+c.step(c.columns())+chains*Lanes)
}

// A chain is some input channels, with their positions.
type chain struct {
	column, columns int
	positions       []float32
}

// Run overwrites a share of the channels of the results. At each position the chains are added in their order,
// and after the transform back so are the blocks of input channels.
func (c BlockedConv) Run(results []TiledResult, inputs []TiledInput, layers []TiledLayer, scratch []float32, share Share) {
	TiledConv{Tiling: c.Tiling, Cin: c.Cin, Cout: c.Cout}.checkOperands(results, inputs)
	checkLen("scratch", len(scratch), c.ScratchLen())
	if from, to := share.Span(wholeLanes(c.Cout) / Lanes); from == to {
		return
	}
	r := blockedRun{BlockedConv: c, layers: layers}
	r.half, scratch = cut(scratch, halfLen)
	r.offsets, scratch = cut(scratch, blockedRows*Lanes)
	r.packed, scratch = cut(scratch, c.packedLen())
	r.sums, scratch = cut(scratch, c.positions()*c.step(blockedRows))
	eachPart(len(c.tiles), blockedTiles, func(first, n int) {
		r.block = c.tiles[first:][:n]
		eachBlock(c.Cin, c.columns(), Share{}, func(column, columns int) {
			chains := r.transformInputs(inputs, column, columns, scratch)
			eachBlock(c.Cout, blockedRows, share, func(row, rows int) {
				to := resultChannels(results, row, rows)
				for i, ch := range chains {
					var lines ahead
					if i+1 < len(chains) {
						layers[0].expect(&lines, weightBlock{row, rows, chains[i+1].column, chains[i+1].columns})
					} else {
						layers[0].expect(&lines, weightBlock{row + rows, rows, column, chains[0].columns})
						expectResults(&lines, r.block, to[:1])
					}
					r.multiply(row, rows, ch, i > 0, &lines)
				}
				r.finish(to, rows, column > 0)
			})
		})
	})
}

// blockedRun is a Run at a block of tiles.
type blockedRun struct {
	BlockedConv
	layers                      []TiledLayer
	block                       []tiled
	half, offsets, packed, sums []float32
}

// transformInputs cuts some input channels into chains, and takes them to their positions in room.
func (r *blockedRun) transformInputs(inputs []TiledInput, column, columns int, room []float32) (chains []chain) {
	eachBlock(columns, longestChain, Share{}, func(first, size int) {
		ch := chain{column: column + first, columns: size}
		ch.positions, room = cut(room, r.positions()*r.step(size))
		part := inputChannels(inputs, ch.column, size)
		for i, tile := range r.block {
			at := ch.positions[i*size*Lanes:]
			for _, x := range part {
				r.transform(tile, x, at, r.step(size), r.half)
				at = at[x.Channels*Lanes:]
			}
		}
		chains = append(chains, ch)
	})
	return chains
}

// multiply sets the sums of some rows to their products with a chain, or adds these.
func (r *blockedRun) multiply(row, rows int, ch chain, add bool, later *ahead) {
	w := TiledConv{Tiling: r.Tiling, Cin: ch.columns, Cout: rows}
	for _, l := range r.layers {
		l.packInto(r.packed, w, row, ch.column)
	}
	product := summedArgs{
		dstRow: 4 * Lanes, dstGroup: 4 * rows * Lanes, accumulate: add, dyLane: 4 * Lanes, dyGroup: 4 * ch.columns * Lanes,
		xRow: 4 * w.rowLen(), xRun: 4 * Lanes, runs: ch.columns / Lanes, tail: ch.columns % Lanes,
	}
	tiles, step, sumStep, matrixLen, lines := cutRows(rows), r.step(ch.columns), r.step(rows), w.matrixLen(), ahead{then: later}
	r.eachPosition(r.block, func(p, first, n int) {
		if lines.reset(); p+1 < r.positions() {
			lines.addAll(ch.positions[(p+1)*step:][:step])
		}
		product.dst, product.x, product.dy = &r.sums[p*sumStep+first*rows*Lanes], &r.packed[p*matrixLen], &ch.positions[p*step+first*ch.columns*Lanes]
		product.multiplyCut(tiles, n, &lines)
	})
}

// finish takes the sums to the results, or adds them there.
func (r *blockedRun) finish(results []TiledResult, rows int, add bool) {
	for i, y := range results {
		if add {
			results[i] = TiledResult{View: y.View, Channels: y.Channels, Addend: y.View}
		}
	}
	setOffsets(r.offsets, results)
	for i, tile := range r.block {
		at := 0
		for j := range results {
			r.Tiling.finish(&results[j], tile, r.sums[i*rows*Lanes+at:], r.step(rows), r.offsets[at:], r.half)
			at += results[j].Channels * Lanes
		}
	}
}

// expect adds what a block has of the layer to what is asked for.
func (l TiledLayer) expect(lines *ahead, b weightBlock) {
	o, cout := overlap(l.Row, l.Cout, b.row, b.rows)
	i, cin := overlap(l.Column, l.Cin, b.column, b.columns)
	if cout <= 0 || cin <= 0 {
		return
	}
	outStep, inStep := l.steps()
	strips, adjacent := choose(l.Backward, cin, cout), choose(l.Backward, cout, cin)*tiledTaps
	lines.add(View{Data: l.W[o*outStep+i*inStep:], Chan: max(outStep, inStep), Row: fetchLen}, strips, (adjacent+fetchLen-1)/fetchLen)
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
