package kernel

import (
	"fmt"
	"unsafe"
)

// A TiledConv is a 3x3 convolution of stride 1 by the transforms of a [Tiling]. Its input channels
// may lie in several values, and so may its results: a layer and its adapter share the transforms
// of their input, and those of that input's gradient.
type TiledConv struct {
	*Tiling
	Cin, Cout int // of all values
	// Quantized is the number of the first input channels, those of one layer, that are multiplied in
	// int16. Each example has its own step sizes, one for each position of a tile.
	Quantized int
}

// TiledResult is some channels of the result, and what is added to them if it has data: a number
// for each channel, a pixel for each channel, and a whole value, which may be the result itself.
type TiledResult struct {
	View
	Channels       int
	Bias           []float32
	Vector, Addend View
}

// tiledBlock tiles at most are transformed and multiplied together. The weights pass once for them,
// and would otherwise be needed faster than memory gives them.
const tiledBlock = 4

// block is the tiles that go together. Two fill the registers of AVX-512, and leave more of the
// second-level cache to weights that are few enough to come from there or from the third.
func (c TiledConv) block() int {
	return min(len(c.tiles), choose(vectorLanes() == Lanes && c.fewWeights(), 2, tiledBlock))
}

// fewWeights reports whether the caches keep the weights from one block to the next, and a block's
// positions from their transform to their product.
func (c TiledConv) fewWeights() bool { return c.PackedLen() <= 1<<20 }

// longestChain of multiply-adds keeps the error to about 5e-6 of the results' root mean square.
const longestChain = 128

// chain is the input channels of one, in whole lines.
func (c TiledConv) chain() int {
	chains := (c.Cin + longestChain - 1) / longestChain
	return (c.Cin + chains*Lanes - 1) / (chains * Lanes) * Lanes
}

// tileLen is the floats of a tile's channels at one position.
func (c TiledConv) tileLen() int { return max(c.Cin, c.Cout) * Lanes }

// step is the floats between the positions of a block. The odd number of lines keeps the positions
// of one channel in different sets of the caches.
func (c TiledConv) step(block int) int { return block*c.tileLen() | Lanes }

// ScratchLen is the length of the scratch of Run.
func (c TiledConv) ScratchLen() int {
	return halfLen + c.Cout*Lanes + (c.positions()+1)*c.step(min(len(c.tiles), tiledBlock))
}

// Run overwrites a share of the tiles of the results, and the scratch; w comes from Pack. A sum
// over the input channels is one chain of fused multiply-adds from 0, or several added in their
// order. The sum of Bias and Vector is added to that of one position.
func (c TiledConv) Run(results []TiledResult, inputs []TiledInput, w, scratch []float32, share Share) {
	checkLen("packed weights", len(w), c.PackedLen())
	checkLen("scratch", len(scratch), c.ScratchLen())
	c.checkOperands(results, inputs)
	size, few := c.block(), c.fewWeights()
	step := c.step(size)
	half, rest := cut(scratch, halfLen)
	offsets, out := cut(rest, c.Cout*Lanes)
	setOffsets(offsets, results)
	// A position's results take the place of the inputs of the one before, which are in the
	// first-level cache and no longer needed.
	in := out[step:]
	tileLen, matrixLen, chain, rows := c.tileLen(), c.matrixLen(), c.chain(), cutRows(c.Cout)
	product := summedArgs{
		dstRow: 4 * Lanes, dstGroup: 4 * tileLen, dyLane: 4 * Lanes, dyGroup: 4 * tileLen,
		xRow: 4 * c.rowLen(), xRun: 4 * Lanes,
	}
	from, to := share.Span(len(c.tiles))
	for start := from; start < to; start += size {
		block, later := cut(c.tiles[start:to], min(size, to-start))
		var lines ahead
		if few {
			if start == from {
				lines.addAll(w[matrixLen:c.PackedLen()])
			}
			expectResults(&lines, block, results)
			for _, tile := range later[:min(size, len(later))] {
				c.expect(&lines, tile, inputs[0])
			}
		}
		for i, tile := range block {
			at := in[i*tileLen:]
			for _, x := range inputs {
				c.transform(tile, x, at, step, half)
				at = at[x.Channels*Lanes:]
			}
		}
		c.eachPosition(block, func(p, first, n int) {
			if !few { // both factors of the next position come from afar
				next := (p + 1) % c.positions()
				lines.reset()
				lines.addAll(w[next*matrixLen:][:matrixLen])
				lines.addAll(in[next*step:][:len(block)*tileLen])
			}
			at := p*step + first*tileLen
			multiply := func(k, words int) {
				product.dst, product.x, product.dy = &out[at], &w[p*matrixLen+c.column(k)], &in[at+k*Lanes]
				product.runs, product.tail, product.accumulate, product.quantized = words/Lanes, words%Lanes, k > 0, k < c.Quantized
				product.multiplyCut(rows, n, &lines)
			}
			if c.Quantized > 0 {
				for i := range n {
					lanesToInt16(in[at+i*tileLen:], c.Quantized)
				}
				multiply(0, c.Quantized/2)
			}
			for k := c.Quantized; k < c.Cin; k += chain {
				multiply(k, min(chain, c.Cin-k))
			}
		})
		for i, tile := range block {
			at := 0
			for j := range results {
				c.finish(&results[j], tile, out[i*tileLen+at:], step, offsets[at:], half)
				at += results[j].Channels * Lanes
			}
		}
	}
}

// expectResults adds what a block is written to, and what is added to it, to what is asked for.
func expectResults(lines *ahead, block []tiled, results []TiledResult) {
	for _, tile := range block {
		for _, y := range results {
			lines.add(tile.in(y.View), y.Channels, tile.down.Pixels)
			if unsafe.SliceData(y.Addend.Data) != unsafe.SliceData(y.Data) {
				lines.add(tile.in(y.Addend), y.Channels, tile.down.Pixels)
			}
		}
	}
}

// setOffsets sets a pixel for each channel of the results to its bias and vector.
func setOffsets(dst []float32, results []TiledResult) {
	clear(dst)
	for _, y := range results {
		for o := range y.Channels {
			if y.Bias != nil {
				fillLanes((*laneVector)(dst[o*Lanes:]), y.Bias[o])
			}
			if y.Vector.Data != nil {
				addLanes(dst, o, y.Vector.from(o).Data)
			}
		}
		dst = dst[y.Channels*Lanes:]
	}
}

// finish takes a tile of a result from its positions.
func (t *Tiling) finish(y *TiledResult, tile tiled, positions []float32, step int, offsets, half []float32) {
	if y.Bias != nil || y.Vector.Data != nil {
		one := View{Data: positions[t.one()*step:], Chan: Lanes, Row: Lanes}
		walk(opAdd, Extent{y.Channels, 1, 1}, one, one, View{Data: offsets, Chan: Lanes, Row: Lanes}, nil)
	}
	a := t.between(tile, tile.in(y.View), positions, step, y.Channels, half)
	if y.Addend.Data == nil {
		a.run(transformOutput)
		return
	}
	a.addend, a.addendRow, a.addendStep = &tile.in(y.Addend).Data[0], 4*y.Addend.Row, 4*y.Addend.Chan
	a.run(transformOutputAdd)
}

func (c TiledConv) checkOperands(results []TiledResult, inputs []TiledInput) {
	cin, cout := 0, 0
	for _, x := range inputs {
		c.check(x)
		cin += x.Channels
	}
	for _, y := range results {
		e := Extent{y.Channels, c.rows, c.cols}
		y.check("convolution output", e)
		if y.Bias != nil {
			checkLen("bias", len(y.Bias), y.Channels)
		}
		if y.Vector.Data != nil {
			y.Vector.check("vector of a convolution", Extent{y.Channels, 1, 1})
		}
		if y.Addend.Data != nil {
			y.Addend.check("addend of a convolution", e)
		}
		cout += y.Channels
	}
	if cin != c.Cin || cout != c.Cout {
		panic(fmt.Sprintf("kernel: a convolution of %d to %d channels is given %d and %d", c.Cin, c.Cout, cin, cout))
	}
}
