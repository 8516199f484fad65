package jpeg2000

import (
	"math/bits"
	"slices"
)

// The styles of code-blocks (table A.19). Predictable termination asks nothing of a decoder.
const (
	styleBypass       = 0x01
	styleReset        = 0x02
	styleTerminateAll = 0x04
	styleCausal       = 0x08
	styleSegmentation = 0x20
)

// Pass n of a code-block is of kind n%3.
const (
	passCleanup = iota
	passSignificance
	passRefinement
)

// bypassed says whether a pass is raw bits (D.6).
func bypassed(pass int, style byte) bool {
	return style&styleBypass != 0 && pass >= 10 && pass%3 != passCleanup
}

func startsSegment(pass int, style byte) bool {
	return pass == 0 || style&styleTerminateAll != 0 || bypassed(pass, style) != bypassed(pass-1, style)
}

// A coefficient's flags: which neighbours are significant, which of the nearest four are negative,
// and its own state.
const (
	northWest = 1 << iota
	northEast
	southWest
	southEast
	north
	south
	west
	east
	northNegative
	southNegative
	westNegative
	eastNegative
	significant
	refined
	visited // by this bit-plane's significance pass

	neighbours = 0xff
)

// Contexts 0 to 8 are those of significance, 9 to 13 of signs.
const (
	contextRefinement = 14 // and the next two
	contextRun        = 17
	contextUniform    = 18
	contextCount      = 19
)

// significanceContexts is table D.1, by a subband's x + 2y of its orientation and by neighbours.
var significanceContexts = func() (table [4][256]uint8) {
	for f := range uint8(255) {
		f++
		h, v, d := bits.OnesCount8(f&(west|east)), bits.OnesCount8(f&(north|south)), bits.OnesCount8(f&15)
		along := func(h, v int) uint8 {
			return [3][3]uint8{{uint8(min(d, 2)), 3, 4}, {5 + uint8(min(d, 1)), 7, 7}, {8, 8, 8}}[h][v]
		}
		table[0][f], table[1][f], table[2][f] = along(h, v), along(v, h), along(h, v)
		table[3][f] = [4][3]uint8{{0, 1, 2}, {3, 4, 5}, {6, 7, 7}, {8, 8, 8}}[min(d, 3)][min(h+v, 2)]
	}
	return table
}()

// signContexts is tables D.2 and D.3 by the flags from north on: twice the context, plus the bit
// that the decoded one is XORed with.
var signContexts = func() (table [256]uint8) {
	for i := range table {
		sign := func(side int) int { return min(i<<4&side, 1) * (1 - 2*min(i&side, 1)) }
		h, v := min(max(sign(west)+sign(east), -1), 1), min(max(sign(north)+sign(south), -1), 1)
		n := 3*h + v
		if table[i] = uint8(2 * (9 + max(n, -n))); n < 0 {
			table[i]++
		}
	}
	return table
}()

// blockDecoder decodes code-blocks, one after another (annex D).
type blockDecoder struct {
	// values are twice the coefficients, row by row, each in the middle of the interval that its
	// decoded bits leave.
	values   []int32
	flags    []uint16 // with a border of one
	w, h     int
	contexts *[256]uint8
	causal   bool
	mq       mqDecoder
	raw      bitReader
	bypass   bool
}

func (d *blockDecoder) decode(b codeBlock, band *subband, style byte) error {
	d.w, d.h, d.causal = b.area.Dx(), b.area.Dy(), style&styleCausal != 0
	d.values, d.flags = zeroed(d.values, d.w*d.h), zeroed(d.flags, (d.w+2)*(d.h+2))
	d.contexts = &significanceContexts[band.orientation.X+2*band.orientation.Y]
	for pass := range b.passes {
		if pass == 0 || style&styleReset != 0 {
			d.mq.resetContexts()
		}
		if startsSegment(pass, style) {
			if d.bypass = bypassed(pass, style); d.bypass {
				d.raw = bitReader{data: b.segments[0]}
			} else {
				d.mq.start(b.segments[0])
			}
			b.segments = b.segments[1:]
		}
		half := int32(1) << (band.planes - b.zeroPlanes - 1 - (pass+2)/3) // of this plane's bit in values
		switch pass % 3 {
		case passSignificance:
			d.significancePass(half)
		case passRefinement:
			d.refinementPass(half)
		case passCleanup:
			d.cleanupPass(half)
			if style&styleSegmentation != 0 && d.uniform(4) != 0b1010 {
				return errPacket
			}
		}
	}
	return nil
}

func zeroed[T any](s []T, n int) []T {
	s = slices.Grow(s[:0], n)[:n]
	clear(s)
	return s
}

func (d *blockDecoder) bit(context uint8) int {
	if d.bypass {
		return d.raw.bit()
	}
	return d.mq.decode(context)
}

func (d *blockDecoder) uniform(n int) (v int) {
	for range n {
		v = v<<1 | d.mq.decode(contextUniform)
	}
	return v
}

// at is the index of a coefficient's flags.
func (d *blockDecoder) at(x, y int) int { return (y+1)*(d.w+2) + x + 1 }

// becomeSignificant decodes a coefficient's sign and tells its neighbours.
func (d *blockDecoder) becomeSignificant(x, y int, half int32) {
	i, row := d.at(x, y), d.w+2
	context := signContexts[uint8(d.flags[i]>>4)]
	negative := uint16(d.bit(context >> 1))
	if !d.bypass {
		negative ^= uint16(context & 1)
	}
	d.values[y*d.w+x] = 3 * half * (1 - 2*int32(negative))
	if !d.causal || y%4 != 0 { // else the stripe above does not see it
		d.flags[i-row-1] |= southEast
		d.flags[i-row] |= south | negative*southNegative
		d.flags[i-row+1] |= southWest
	}
	d.flags[i-1] |= east | negative*eastNegative
	d.flags[i] |= significant
	d.flags[i+1] |= west | negative*westNegative
	d.flags[i+row-1] |= northEast
	d.flags[i+row] |= north | negative*northNegative
	d.flags[i+row+1] |= northWest
}

// The passes go through stripes of four rows, column by column.

func (d *blockDecoder) significancePass(half int32) {
	for top := 0; top < d.h; top += 4 {
		for x := range d.w {
			for y := top; y < min(top+4, d.h); y++ {
				if f := &d.flags[d.at(x, y)]; *f&significant == 0 && *f&neighbours != 0 {
					if d.bit(d.contexts[uint8(*f)]) == 1 {
						d.becomeSignificant(x, y, half)
					}
					*f |= visited
				}
			}
		}
	}
}

func (d *blockDecoder) refinementPass(half int32) {
	for top := 0; top < d.h; top += 4 {
		for x := range d.w {
			for y := top; y < min(top+4, d.h); y++ {
				f := &d.flags[d.at(x, y)]
				if *f&(significant|visited) != significant {
					continue
				}
				context := contextRefinement + min(uint8(*f), 1)
				if *f&refined != 0 {
					context = contextRefinement + 2
				}
				v := &d.values[y*d.w+x]
				*v += (*v>>31 | 1) * half * int32(2*d.bit(context)-1)
				*f |= refined
			}
		}
	}
}

func (d *blockDecoder) cleanupPass(half int32) {
	for top := 0; top < d.h; top += 4 {
		for x := range d.w {
			y := top
			if i, row := d.at(x, y), d.w+2; top+4 <= d.h && d.flags[i]|d.flags[i+row]|d.flags[i+2*row]|d.flags[i+3*row] == 0 {
				if d.mq.decode(contextRun) == 0 {
					continue
				}
				y += d.uniform(2)
				d.becomeSignificant(x, y, half)
				y++
			}
			for ; y < min(top+4, d.h); y++ {
				f := &d.flags[d.at(x, y)]
				if *f&(significant|visited) == 0 && d.mq.decode(d.contexts[uint8(*f)]) == 1 {
					d.becomeSignificant(x, y, half)
				}
				*f &^= visited
			}
		}
	}
}
