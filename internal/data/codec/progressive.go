package codec

import (
	"encoding/binary"
	"image"
	"slices"
)

// scansDecoder decodes JPEG files whose coefficients come in any number of scans, sequential or
// progressive (ITU-T T.81, annexes F and G). It is for those that image/jpeg cannot decode: of 12
// bits, or with restart markers in a scan of one subsampled component, where that package counts
// the units of an interleaved scan. Its 8-bit pixels are those that image/jpeg gives without them.
type scansDecoder struct {
	jpegDecoder
	across, down int           // units of an interleaved scan
	blocks       [][][64]int16 // of each component, row by row, in zigzag order

	// The scan under way: its band of coefficients, its bit positions, and how many blocks to come
	// have nothing new.
	first, last, high, low int
	endRun                 int
}

// decodeScans reads all coefficients; ok is false for whatever is unusual or wrong.
func decodeScans(content []byte) (d *scansDecoder, ok bool) {
	d = &scansDecoder{jpegDecoder: jpegDecoder{kind: jpegExtended}}
	for seg := range jpegSegments(content) {
		switch s := seg.body; seg.marker {
		case jpegBaseline, jpegExtended, jpegProgressive:
			if ok = d.part == nil && d.frame(s) && (d.bits == 8 || d.bits == 12) && checkSize(d.w, d.h) == nil; ok {
				d.kind = max(seg.marker, jpegExtended)
				d.allocate()
			}
		case jpegHuffman:
			ok = d.huffman(s)
		case jpegQuantization:
			ok = d.quantization(s)
		case jpegRestarts:
			if ok = len(s) == 2; ok {
				d.interval = int(binary.BigEndian.Uint16(s))
			}
		case jpegScan:
			ok = d.part != nil && d.scan(s, seg.rest)
		case jpegEnd:
			return d, d.part != nil
		default:
			ok = d.application(seg.marker, s)
		}
		if !ok {
			break
		}
	}
	return d, false
}

func (d *scansDecoder) allocate() {
	d.across, d.down = d.units()
	for _, p := range d.part {
		d.blocks = append(d.blocks, make([][64]int16, d.across*p.h*d.down*p.v))
	}
}

// scanParts reads a scan's header and returns the indices of its components.
func (d *scansDecoder) scanParts(s []byte) (parts []int, ok bool) {
	if len(s) < 6 || len(s) != 4+2*int(s[0]) {
		return nil, false
	}
	d.first, d.last, d.high, d.low, d.endRun = 0, 63, 0, 0, 0
	if tail := s[len(s)-3:]; d.kind == jpegProgressive {
		d.first, d.last, d.high, d.low = int(tail[0]), int(tail[1]), int(tail[2]>>4), int(tail[2]&15)
		if d.first > d.last || d.last > 63 || d.first == 0 && d.last != 0 || d.first > 0 && s[0] != 1 {
			return nil, false
		}
	}
	for c := range slices.Chunk(s[1:len(s)-3], 2) {
		i := slices.IndexFunc(d.part, func(p jpegPart) bool { return p.id == c[0] })
		if i < 0 || slices.Contains(parts, i) || c[1]&0xcc != 0 {
			return nil, false
		}
		p := &d.part[i]
		p.dc, p.ac, p.last = c[1]>>4, c[1]&15, 0
		if d.first == 0 && d.high == 0 && d.dc[p.dc] == nil || d.last > 0 && d.ac[p.ac] == nil {
			return nil, false
		}
		parts = append(parts, i)
	}
	return parts, true
}

func (d *scansDecoder) scan(header, data []byte) bool {
	parts, ok := d.scanParts(header)
	if !ok {
		return false
	}
	across, down := d.across, d.down
	if p, luma := d.part[parts[0]], d.part[0]; len(parts) == 1 { // a unit is a block (A.2.2)
		across, down = (d.w*p.h+8*luma.h-1)/(8*luma.h), (d.h*p.v+8*luma.v-1)/(8*luma.v)
	}
	r := bitReader{data: data}
	for unit := range across * down {
		if d.interval > 0 && unit > 0 && unit%d.interval == 0 {
			if !r.restart(byte(0xd0 + (unit/d.interval-1)%8)) {
				return false
			}
			for i := range d.part {
				d.part[i].last, d.endRun = 0, 0
			}
		}
		for _, i := range parts {
			p := &d.part[i]
			h, v := p.h, p.v
			if len(parts) == 1 {
				h, v = 1, 1
			}
			for j := range h * v {
				b := &d.blocks[i][(unit/across*v+j/h)*d.across*p.h+unit%across*h+j%h]
				if !d.decodeDC(&r, p, b) || !d.decodeAC(&r, d.ac[p.ac], b) || r.n < r.empty {
					return false
				}
			}
		}
	}
	return true
}

// take reads n bits, at most 16.
func (r *bitReader) take(n uint) int {
	if r.n < mostBits {
		r.fill()
	}
	v := r.bits >> (64 - n)
	r.skip(n)
	return int(v)
}

func (d *scansDecoder) decodeDC(r *bitReader, p *jpegPart, b *[64]int16) bool {
	switch {
	case d.first > 0:
	case d.high > 0:
		b[0] |= int16(r.take(1)) << d.low
	default:
		if r.n < mostBits {
			r.fill()
		}
		size, ok := d.dc[p.dc].next(r)
		if !ok || size > 15 {
			return false
		}
		p.last += r.signed(uint(size))
		b[0] = int16(p.last << d.low)
	}
	return true
}

// decodeAC decodes a block's band, or refines it by one bit (G.1.2.2, G.1.2.3).
func (d *scansDecoder) decodeAC(r *bitReader, table *huffmanTable, b *[64]int16) bool {
	k := max(d.first, 1)
	for ; k <= d.last && d.endRun == 0; k++ {
		if r.n < mostBits {
			r.fill()
		}
		symbol, ok := table.next(r)
		run, size := int(symbol>>4), uint(symbol&15)
		if !ok || d.high > 0 && size > 1 {
			return false
		}
		if size == 0 && run < 15 {
			d.endRun = 1<<run + r.take(uint(run))
			break
		}
		value := int16(r.signed(size) << d.low)
		if k = d.skipZeros(r, b, k, run); size > 0 {
			if k > d.last {
				return false
			}
			b[k] = value
		}
	}
	if d.endRun > 0 {
		d.skipZeros(r, b, k, 64)
		d.endRun--
	}
	return true
}

// skipZeros passes so many zeros from k on and returns the place of the next. A refining scan has a
// bit for each other coefficient on the way.
func (d *scansDecoder) skipZeros(r *bitReader, b *[64]int16, k, zeros int) int {
	if d.high == 0 {
		return k + zeros
	}
	for ; k <= d.last; k++ {
		if b[k] != 0 {
			b[k] += int16(r.take(1)) << d.low * (b[k]>>15 | 1)
		} else if zeros--; zeros < 0 {
			break
		}
	}
	return k
}

// dequantized is block j of component i, row by row.
func (d *scansDecoder) dequantized(i, j int) (b [64]int32) {
	for k, v := range &d.blocks[i][j] {
		b[unzig[k]] = int32(v) * d.quant[d.part[i].quant][k]
	}
	return b
}

// image returns the decoded image of a file of 8 bits.
func (d *scansDecoder) image() (image.Image, bool) {
	if d.isRGB() {
		return nil, false
	}
	m, ok := d.newImage(nil)
	for i, p := range d.part {
		for j := 0; ok && j < len(d.blocks[i]); j++ {
			b := d.dequantized(i, j)
			transformBlock(&b, p.pix[8*(j/(d.across*p.h)*p.stride+j%(d.across*p.h)):], p.stride)
		}
	}
	return m, ok
}

// raster returns the samples of a grey file of 12 bits.
func (d *scansDecoder) raster() *raster {
	plane := make([]int32, d.w*d.h)
	for j := range d.blocks[0] {
		b := d.dequantized(0, j)
		transformWide(&b)
		left, top := 8*(j%d.across), 8*(j/d.across)
		for y := range min(8, d.h-top) {
			for x := range min(8, d.w-left) {
				plane[(top+y)*d.w+left+x] = min(max(b[8*y+x]+2048, 0), 4095)
			}
		}
	}
	return &raster{W: d.w, H: d.h, Bits: 12, Planes: [][]int32{plane}}
}
