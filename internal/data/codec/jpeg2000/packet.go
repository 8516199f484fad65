package jpeg2000

import (
	"bytes"
	"image"
	"math/bits"
)

// bitReader reads bits, the highest first, of bytes in which 0xff is followed by one of 7 bits
// (B.10.1, D.6). Behind the end all bits are 1.
type bitReader struct {
	data    []byte
	current byte
	left    int
	overrun bool
}

func (r *bitReader) bit() int {
	if r.left == 0 {
		if r.left = 8; r.current == 0xff {
			r.left = 7
		}
		if r.current, r.overrun = 0xff, len(r.data) == 0; !r.overrun {
			r.current, r.data = r.data[0], r.data[1:]
		}
	}
	r.left--
	return int(r.current >> r.left & 1)
}

func (r *bitReader) bits(n int) (v int) {
	for range n {
		v = v<<1 | r.bit()
	}
	return v
}

// tagTree codes a number for each code-block of a grid (B.10.2). Level 0 has the leaves.
type tagTree struct {
	width  int
	levels [][]tagNode
}

type tagNode struct {
	low   int32 // the number is at least this
	known bool  // and no more
}

func newTagTree(size image.Point) tagTree {
	t := tagTree{width: size.X}
	for level := 0; size.X > 0; level++ {
		n := ceilShift(size.X, level) * ceilShift(size.Y, level)
		if t.levels = append(t.levels, make([]tagNode, n)); n == 1 {
			break
		}
	}
	return t
}

// value is the number of leaf i, or limit if it is not below that.
func (t tagTree) value(r *bitReader, i, limit int) int {
	x, y, low := i%t.width, i/t.width, int32(0)
	for level := len(t.levels) - 1; level >= 0; level-- {
		n := &t.levels[level][y>>level*ceilShift(t.width, level)+x>>level]
		for n.low = max(n.low, low); !n.known && int(n.low) < limit; {
			if n.known = r.bit() == 1; !n.known {
				n.low++
			}
		}
		low = n.low
	}
	return min(int(low), limit)
}

// maxPlanes is how many bit-planes fit an int32 with a sign and half a bit.
const maxPlanes = 30

type packetReader struct {
	data []byte
	body []contribution // of the packet under way
}

// contribution is a part of a packet's body.
type contribution struct {
	block           *codeBlock
	segment, length int
}

// packet reads a precinct's packet of one layer (B.9, B.10).
func (r *packetReader) packet(p *precinct, layer int, style byte) error {
	if len(r.data) >= 6 && r.data[0] == 0xff && r.data[1] == 0x91 { // SOP
		r.data = r.data[6:]
	}
	header := bitReader{data: r.data}
	r.body = r.body[:0]
	if header.bit() == 1 {
		for _, band := range p.bands {
			for i := range band.blocks {
				if err := r.blockHeader(&header, band, i, layer, style); err != nil {
					return err
				}
			}
		}
	}
	if header.current == 0xff { // a header does not end with it
		header.bits(header.left + 1)
	}
	if header.overrun {
		return errTruncated
	}
	r.data = bytes.TrimPrefix(header.data, []byte{0xff, 0x92}) // EPH
	for _, c := range r.body {
		if c.length > len(r.data) {
			return errTruncated
		}
		c.block.segments[c.segment] = append(c.block.segments[c.segment], r.data[:c.length]...)
		r.data = r.data[c.length:]
	}
	return nil
}

// blockHeader reads what a packet's header says of code-block i.
func (r *packetReader) blockHeader(header *bitReader, band blockGrid, i, layer int, style byte) error {
	b := &band.blocks[i]
	switch {
	case b.passes > 0:
		if header.bit() == 0 {
			return nil
		}
	case band.inclusion.value(header, i, layer+1) > layer:
		return nil
	default:
		b.zeroPlanes = band.zeroPlanes.value(header, i, band.planes)
	}
	end := b.passes + passCount(header)
	for b.lengthBits < 32 && header.bit() == 1 {
		b.lengthBits++
	}
	if header.overrun {
		return errTruncated
	}
	if planes := band.planes - b.zeroPlanes; planes > maxPlanes || end > 3*planes-2 {
		return errPacket
	}
	for b.passes < end {
		if startsSegment(b.passes, style) {
			b.segments = append(b.segments, nil)
		}
		n := 1
		for b.passes+n < end && !startsSegment(b.passes+n, style) {
			n++
		}
		r.body = append(r.body, contribution{b, len(b.segments) - 1, header.bits(b.lengthBits + bits.Len(uint(n)) - 1)})
		b.passes += n
	}
	return nil
}

// passCount reads the number of coding passes (table B.4).
func passCount(r *bitReader) int {
	count := 1
	for _, n := range [...]int{1, 1, 2, 5} {
		v := r.bits(n)
		if count += v; v != 1<<n-1 {
			return count
		}
	}
	return count + r.bits(7)
}
