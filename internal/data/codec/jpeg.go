package codec

import (
	"encoding/binary"
	"image"
)

// plainJPEG decodes the JPEG files that cameras and most programs write, grey or YCbCr, baseline
// and in one scan (ITU-T T.81), faster than image/jpeg does and to the same pixels: images are
// known by them. Whatever is unusual or wrong with a file it leaves to that package.
func plainJPEG(content []byte, a *arena) (image.Image, bool) {
	d := jpegDecoder{kind: jpegBaseline}
	at, ok := d.header(content)
	if !ok || checkSize(d.w, d.h) != nil {
		return nil, false
	}
	m, _ := d.newImage(a)
	across, down := d.units()
	return m, d.scan(content[at:], across, down)
}

// units is how many minimum coded units the image has.
func (d *jpegDecoder) units() (across, down int) {
	luma := d.part[0]
	return (d.w + 8*luma.h - 1) / (8 * luma.h), (d.h + 8*luma.v - 1) / (8 * luma.v)
}

// newImage makes an image of whole units, in which the components' pix lie.
func (d *jpegDecoder) newImage(a *arena) (image.Image, bool) {
	luma, visible := &d.part[0], image.Rect(0, 0, d.w, d.h)
	across, down := d.units()
	for i := range d.part {
		p := &d.part[i]
		p.stride = 8 * p.h * across
		p.pix = a.alloc(p.stride * 8 * p.v * down)
	}
	if len(d.part) == 1 {
		return &image.Gray{Pix: luma.pix, Stride: luma.stride, Rect: visible}, true
	}
	cb, cr := &d.part[1], &d.part[2]
	ratio, ok := map[[2]int]image.YCbCrSubsampleRatio{
		{1, 1}: image.YCbCrSubsampleRatio444, {2, 1}: image.YCbCrSubsampleRatio422, {4, 1}: image.YCbCrSubsampleRatio411,
		{1, 2}: image.YCbCrSubsampleRatio440, {2, 2}: image.YCbCrSubsampleRatio420, {4, 2}: image.YCbCrSubsampleRatio410,
	}[[2]int{luma.h / cb.h, luma.v / cb.v}]
	if !ok || luma.h%cb.h != 0 || luma.v%cb.v != 0 || cb.h != cr.h || cb.v != cr.v {
		return nil, false
	}
	return &image.YCbCr{Y: luma.pix, Cb: cb.pix, Cr: cr.pix, YStride: luma.stride, CStride: cb.stride, SubsampleRatio: ratio, Rect: visible}, true
}

// Markers (table B.1). The first four begin a frame of that kind.
const (
	jpegBaseline     = 0xc0
	jpegExtended     = 0xc1
	jpegProgressive  = 0xc2
	jpegLossless     = 0xc3
	jpegHuffman      = 0xc4
	jpegEnd          = 0xd9
	jpegScan         = 0xda
	jpegQuantization = 0xdb
	jpegRestarts     = 0xdd
)

type jpegDecoder struct {
	kind     byte
	w, h     int
	bits     int // of a sample
	part     []jpegPart
	quant    [4][64]int32 // in zigzag order, as the file has them
	dc, ac   [4]*huffmanTable
	interval int // of restarts, in units; 0: there are none
	// predictor and dropped are of a lossless scan: how a sample follows from its neighbours, and
	// how many of its lowest bits are left out.
	predictor, dropped int
	// What JFIF's and Adobe's segments say of the colours.
	jfif, untransformed bool
}

// jpegPart is a component: luma or one of the two chromas.
type jpegPart struct {
	id, quant, dc, ac uint8
	h, v              int // blocks of a unit
	pix               []uint8
	stride            int
	last              int32 // the DC coefficient before
}

// header reads the segments up to the pixels, and says where these begin.
func (d *jpegDecoder) header(content []byte) (pixels int, ok bool) {
	for at := 2; at+4 <= len(content) && content[at] == 0xff; {
		kind, end := content[at+1], at+2+int(binary.BigEndian.Uint16(content[at+2:]))
		if end < at+4 || end > len(content) {
			return 0, false
		}
		s := content[at+4 : end]
		switch {
		case kind == d.kind && d.part == nil:
			ok = d.frame(s)
		case kind == jpegHuffman:
			ok = d.huffman(s)
		case kind == jpegQuantization:
			ok = d.quantization(s)
		case kind == jpegRestarts:
			if ok = len(s) == 2; ok {
				d.interval = int(binary.BigEndian.Uint16(s))
			}
		case kind == jpegScan:
			return end, !(d.kind == jpegBaseline && d.isRGB()) && d.scanHeader(s)
		default:
			ok = d.application(kind, s)
		}
		if !ok {
			return 0, false
		}
		at = end
	}
	return 0, false
}

// application takes a program's own segment, or a comment.
func (d *jpegDecoder) application(marker byte, s []byte) bool {
	switch {
	case marker == 0xe0 && len(s) >= 5:
		d.jfif = string(s[:5]) == "JFIF\x00"
	case marker == 0xee && len(s) >= 12 && string(s[:5]) == "Adobe":
		d.untransformed = s[11] == 0
	}
	return marker >= 0xe0 && marker <= 0xef || marker == 0xfe
}

func (d *jpegDecoder) isRGB() bool {
	return len(d.part) == 3 && !d.jfif && (d.untransformed || d.part[0].id == 'R' && d.part[1].id == 'G' && d.part[2].id == 'B')
}

func (d *jpegDecoder) frame(s []byte) bool {
	if len(s) < 6 || d.kind == jpegBaseline && s[0] != 8 || s[0] < 2 || s[0] > 16 || len(s) != 6+3*int(s[5]) || s[5] != 1 && s[5] != 3 {
		return false
	}
	d.bits = int(s[0])
	d.h, d.w = int(binary.BigEndian.Uint16(s[1:])), int(binary.BigEndian.Uint16(s[3:]))
	for i := range int(s[5]) {
		p := jpegPart{id: s[6+3*i], h: int(s[7+3*i] >> 4), v: int(s[7+3*i] & 15), quant: s[8+3*i]}
		usual := p.h <= 2 && p.v <= 2 && (i == 0 || p.h == 1 && p.v == 1)
		if p.quant > 3 || p.h < 1 || p.h > 4 || p.v < 1 || p.v > 4 || !usual && d.kind != jpegExtended {
			return false
		}
		for _, other := range d.part {
			if other.id == p.id {
				return false
			}
		}
		d.part = append(d.part, p)
	}
	if len(d.part) == 1 { // a unit is a block, whatever the file says
		d.part[0].h, d.part[0].v = 1, 1
	}
	return true
}

func (d *jpegDecoder) quantization(s []byte) bool {
	for len(s) >= 65 && s[0]&0xec == 0 {
		size := 1 + int(s[0]>>4) // of a value
		if len(s) <= 64*size || size == 2 && d.kind == jpegBaseline {
			return false
		}
		for i := range 64 {
			d.quant[s[0]&3][i] = int32(s[size*(i+1)]) | int32(size-1)*int32(s[size*i+1])<<8
		}
		s = s[1+64*size:]
	}
	return len(s) == 0
}

func (d *jpegDecoder) huffman(s []byte) bool {
	for len(s) >= 17 {
		n := 0
		for _, c := range s[1:17] {
			n += int(c)
		}
		if n == 0 || n > 256 || len(s) < 17+n || s[0]&0xec != 0 || d.kind == jpegBaseline && s[0]&2 != 0 {
			return false
		}
		t := huffmanTableOf(s[:17+n])
		if t == nil {
			return false
		}
		if s[0]&0x10 == 0 {
			d.dc[s[0]&3] = t
		} else {
			d.ac[s[0]&3] = t
		}
		s = s[17+n:]
	}
	return len(s) == 0
}

func (d *jpegDecoder) scanHeader(s []byte) bool {
	if len(d.part) == 0 || len(s) != 4+2*len(d.part) || int(s[0]) != len(d.part) {
		return false
	}
	for i := range d.part {
		p := &d.part[i]
		p.dc, p.ac = s[2+2*i]>>4, s[2+2*i]&15
		if s[1+2*i] != p.id || p.dc > 3 || p.ac > 3 || d.dc[p.dc] == nil || d.ac[p.ac] == nil && d.kind == jpegBaseline {
			return false
		}
	}
	d.predictor, d.dropped = int(s[len(s)-3]), int(s[len(s)-1]&15)
	return true
}

// scan decodes the units, row by row, each with its blocks of luma and of the chromas.
func (d *jpegDecoder) scan(data []byte, across, down int) bool {
	r := bitReader{data: data}
	var b [64]int32
	for unit := range across * down {
		if r.n < r.empty {
			return false
		}
		if d.interval > 0 && unit > 0 && unit%d.interval == 0 {
			if !r.restart(byte(0xd0 + (unit/d.interval-1)%8)) {
				return false
			}
			for i := range d.part {
				d.part[i].last = 0
			}
		}
		for i := range d.part {
			p := &d.part[i]
			for j := range p.h * p.v {
				last, ok := d.block(&r, p, &b)
				if !ok {
					return false
				}
				x, y := unit%across*p.h+j%p.h, unit/across*p.v+j/p.h
				out := p.pix[8*(y*p.stride+x):]
				if last == 0 {
					fillBlock(b[0], out, p.stride)
					b[0] = 0
					continue
				}
				transformBlock(&b, out, p.stride)
				b = [64]int32{}
			}
		}
	}
	return r.restart(jpegEnd)
}

// block decodes a block's coefficients into an empty b, times those of quantization, and says
// which is the last.
func (d *jpegDecoder) block(r *bitReader, p *jpegPart, b *[64]int32) (last int, ok bool) {
	quant := &d.quant[p.quant]
	if r.n < mostBits {
		r.fill()
	}
	size, ok := d.dc[p.dc].next(r)
	if !ok || size > 11 {
		return 0, false
	}
	p.last += r.signed(uint(size))
	b[0] = p.last * quant[0]
	table := d.ac[p.ac]
	for k := 1; k < 64; k++ {
		bits, n := r.bits, r.n // in registers
		for ; k < 64 && n >= shortBits; k++ {
			f := table.short[bits>>(64-shortBits)] // code and value at once
			if f == 0 {
				break
			}
			if k += int(f >> 4 & 15); k > 63 {
				return 0, false
			}
			bits, n = bits<<(f&15), n-uint(f&15)
			b[unzig[k&63]&63], last = f>>8*quant[k&63], k
		}
		if r.bits, r.n = bits, n; k == 64 {
			break
		}
		if r.n < mostBits {
			r.fill()
		}
		symbol, ok := table.next(r)
		if !ok {
			return 0, false
		}
		run, size := int(symbol>>4), uint(symbol&15)
		if size == 0 {
			if run == 0 {
				break
			}
			if run != 15 {
				return 0, false
			}
			k += 15
			continue
		}
		if k += run; k > 63 {
			return 0, false
		}
		b[unzig[k]] = r.signed(size) * quant[k]
		last = k
	}
	return last, true
}

// unzig is the place of each coefficient of the file's order, row by row.
var unzig = func() (order [64]uint8) {
	x, y := 0, 0
	for k := range order {
		order[k] = uint8(8*y + x)
		switch up := (x+y)%2 == 0; {
		case up && x == 7 || !up && y < 7 && x == 0:
			y++
		case !up && y == 7 || up && y == 0:
			x++
		case up:
			x, y = x+1, y-1
		default:
			x, y = x-1, y+1
		}
	}
	return order
}()
