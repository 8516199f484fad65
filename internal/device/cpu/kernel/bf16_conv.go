package kernel

import (
	"fmt"
	"math"
)

// PairConv is a convolution in bfloat16. It is made once by [Multiplier.NewConv] and then
// read-only.
type PairConv struct {
	m      Multiplier
	cout   int
	bands  []convBand
	pairs  int // floats of the largest band
	packed int // floats of the weights
	dstLen int
}

// convBand is some rows of results. Their input is packed just before it is multiplied.
type convBand struct {
	pairing pairing
	sums    pairSums
}

// bandBytes keeps a band's pairs in the second-level cache while input and results pass.
const bandBytes = 256 << 10

// tileSide is the most rows that a tile of AMX has, and the most pairs in a row.
const tileSide = 16

// tileOf cuts n into equal parts that fit the side of a tile, and returns their size.
func tileOf(n int) int {
	size := min(n, tileSide)
	for n%size != 0 {
		size--
	}
	return size
}

// ConvPays tells whether a direct convolution with so many taps, at so many pixels of
// results, is faster in bfloat16. The answer depends on shapes alone. Where it is yes for
// tiles, they also beat Winograd's algorithm, which saves three quarters at most.
func (m Multiplier) ConvPays(cin, cout, taps, stride, pixels int) bool {
	// Few channels are an image or its noise, and few pixels an embedding: these take
	// little time and keep their digits.
	if !convFits(cin, cout) || cin < 8 || pixels < 4 {
		return false
	}
	if m.Tiles && 4*tileOf(cout)*tileOf(cin/2) < tileSide*tileSide {
		return false // an instruction takes as long for a tile that is mostly empty
	}
	return cout*taps > pairingCost*stride*stride
}

func convFits(cin, cout int) bool { return cin > 0 && cin%2 == 0 && cout > 0 && cout%wholeTile == 0 }

// NewConv precomputes the offsets of a convolution of an even number of channels to a
// multiple of 4. It panics on others, and on offsets before the start of a buffer.
func (m Multiplier) NewConv(g ConvGeometry) *PairConv {
	low, high := extremes(g.Taps)
	if !convFits(g.Cin, g.Cout) || min(g.XBase+low, g.XChan, g.XRow, g.XPix, g.DstBase, g.DstChan, g.DstRow, g.DstPix) < 0 {
		panic(fmt.Sprintf("kernel: no convolution in bfloat16 for %+v", g))
	}
	c := &PairConv{
		m: m, cout: g.Cout, packed: PackedPairsLen(g.Cout, g.Cin, len(g.Taps)),
		dstLen: g.DstBase + (g.Cout-1)*g.DstChan + (g.Rows-1)*g.DstRow + (g.Cols-1)*g.DstPix + Lanes,
	}
	// Rows that taps reach beyond a band are packed again for the next: half more at most.
	row := max(Lanes, g.XRow)
	shared := (high - low) / row
	rows := max(1, 2*shared, bandBytes/(4*row*g.Cin/2)-shared)
	span := func(rows int) int { return (rows-1)*g.XRow + (g.Cols-1)*g.XPix + high - low + Lanes }
	plane := span(min(rows, g.Rows)) | Lanes // odd in vectors, for the sets of the caches
	c.pairs = int(checkedInt32(plane * g.Cin / 2))

	sums := pairSums{weights: true, rows: tileOf(g.Cout), depth: tileOf(g.Cin / 2)}
	eachPair(g.Cin, g.Taps, func(channel int, tap int32) {
		sums.terms = append(sums.terms, term{int32(len(sums.terms)), int32(channel/2*plane-low) + tap})
	})
	sums.left = newFactors(grid(0, g.Cout, len(sums.terms), 1, 0), grid(0, g.Cout, g.DstChan, 1, 0))
	for first := 0; first < g.Rows; first += rows {
		n := min(rows, g.Rows-first)
		sums.right = newFactors(grid(0, n, g.XRow, g.Cols, g.XPix), grid(g.DstBase+first*g.DstRow, n, g.DstRow, g.Cols, g.DstPix))
		b := convBand{pairing{partner: g.XChan}, sums}
		for i := range g.Cin / 2 {
			b.pairing.runs = append(b.pairing.runs, pairRun{g.XBase + low + first*g.XRow + 2*i*g.XChan, i * plane, span(n)})
		}
		c.bands = append(c.bands, b)
	}
	return c
}

// grid lists the offsets of rows x cols places, row by row.
func grid(base, rows, row, cols, col int) []int32 {
	offsets := make([]int32, 0, rows*cols)
	for r := range rows {
		for c := range cols {
			offsets = append(offsets, checkedInt32(base+r*row+c*col))
		}
	}
	return offsets
}

// eachPair is the order of a convolution's terms: blocks of channels that fill a tile, in a
// block the taps, and for a tap each channel that makes a pair with the next.
func eachPair(cin int, taps []int32, f func(channel int, tap int32)) {
	block := 2 * tileOf(cin/2)
	for first := 0; first < cin; first += block {
		for _, tap := range taps {
			for channel := first; channel < first+block; channel += 2 {
				f(channel, tap)
			}
		}
	}
}

// PackedPairsLen is the length of weights packed by [PackPairs].
func PackedPairsLen(cout, cin, taps int) int { return PackedLen(cout, cin/2, taps) }

// PackPairs is [PackConv] for a [PairConv]: it rounds the weights and puts those of each
// output channel in the order of its terms.
func PackPairs(dst, w []float32, cout, cin int, taps []int32, kernel int, transposed bool) {
	checkLen("packed weights", len(dst), PackedPairsLen(cout, cin, len(taps)))
	checkLen("weights", len(w), cout*cin*kernel)
	out, in := cin*kernel, kernel
	if transposed {
		out, in = kernel, cout*kernel
	}
	terms := make([]int32, 0, cin/2*len(taps)) // the same for every output channel
	eachPair(cin, taps, func(channel int, tap int32) { terms = append(terms, int32(channel*in)+tap) })
	for o := range cout {
		row, first, second := dst[o*len(terms):][:len(terms)], w[o*out:], w[o*out+in:]
		for n, at := range terms {
			a, b := math.Float32bits(first[at]), math.Float32bits(second[at])
			if isNormal(a) && isNormal(b) { // what pairOf does with these, without its calls
				row[n] = math.Float32frombits(nearestBF16(a) | nearestBF16(b)>>16)
			} else {
				row[n] = pairOf(first[at], second[at])
			}
		}
	}
}

// ScratchLen is the number of floats that Run works in.
func (c *PairConv) ScratchLen() int { return c.pairs + c.cout*Lanes }

// Run computes what [Conv] does, with x rounded to bfloat16 and w from [PackPairs]. The terms
// have the order of eachPair. scratch is overwritten.
func (c *PairConv) Run(dst, x, w, bias, scratch []float32, accumulate bool) {
	checkLen("convolution output", len(dst), c.dstLen)
	checkLen("packed weights", len(w), c.packed)
	checkLen("scratch", len(scratch), c.ScratchLen())
	start := scratch[c.pairs:c.ScratchLen()]
	clear(start)
	if bias != nil {
		checkLen("bias", len(bias), c.cout)
		if accumulate {
			panic("kernel: a convolution starts from its bias or from dst, not from both")
		}
		for o, b := range bias[:c.cout] {
			fillLanes((*[Lanes]float32)(start[o*Lanes:]), b)
		}
	}
	for i := range c.bands {
		b := &c.bands[i]
		c.m.pack(scratch, x, &b.pairing)
		c.m.sum(&b.sums, pairOperands{dst, w, scratch, start, accumulate})
	}
}
