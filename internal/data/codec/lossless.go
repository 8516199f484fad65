package codec

import "encoding/binary"

// losslessJPEG reads samples as DICOM files have them compressed most often (ITU-T T.81, annex H):
// channel by channel, with the high byte first where there are two. The shape is p's. wide says
// that the file has more than two Huffman tables, which is rare.
func losslessJPEG(content []byte, p Image) (pix []uint8, wide, ok bool) {
	d := jpegDecoder{kind: jpegLossless}
	if len(content) < 2 {
		return nil, false, false
	}
	at, ok := d.header(content)
	if !ok || d.w != p.W || d.h != p.H || len(d.part) != p.C || d.bits > 8*p.Depth() || d.predictor < 1 || d.predictor > 7 || d.dropped >= d.bits || d.interval%p.W != 0 {
		return nil, false, false
	}
	if len(content)-at < p.H*p.W*p.C/8 { // a sample has a bit at least
		return nil, false, false
	}
	n := p.H * p.W
	pix = make([]uint8, p.C*n*p.Depth())
	above, row := make([]int, p.C*p.W), make([]int, p.C*p.W)
	r := bitReader{data: content[at:]}
	begins := true // the rows begin, or begin anew
	for y := range p.H {
		if y > 0 && d.interval > 0 && y*p.W%d.interval == 0 {
			if begins = r.restart(byte(0xd0 + (y*p.W/d.interval-1)%8)); !begins {
				return nil, false, false
			}
		}
		for i := range row {
			c, x := i%p.C, i/p.C
			if r.n < mostBits {
				r.fill()
			}
			size, ok := d.dc[d.part[c].dc].next(&r)
			if !ok || size > 16 || r.n < r.empty {
				return nil, false, false
			}
			difference := 1 << 15
			if size < 16 {
				difference = int(r.signed(uint(size)))
			}
			var guess int
			switch {
			case x == 0 && begins:
				guess = 1 << (d.bits - d.dropped - 1)
			case x == 0:
				guess = above[c]
			case begins:
				guess = row[i-p.C]
			default:
				guess = predicted(d.predictor, row[i-p.C], above[i], above[i-p.C])
			}
			row[i] = (guess + difference) & 0xffff
			if v := row[i] << d.dropped; p.Depth() == 1 {
				pix[c*n+y*p.W+x] = uint8(v)
			} else {
				binary.BigEndian.PutUint16(pix[2*(c*n+y*p.W+x):], uint16(v))
			}
		}
		above, row, begins = row, above, false
	}
	return pix, d.dc[2] != nil || d.dc[3] != nil, r.restart(jpegEnd)
}

// predicted is a sample as it follows from those to its left, above it, and between these.
func predicted(predictor, left, above, between int) int {
	switch predictor {
	case 1:
		return left
	case 2:
		return above
	case 3:
		return between
	case 4:
		return left + above - between
	case 5:
		return left + (above-between)>>1
	case 6:
		return above + (left-between)>>1
	}
	return (left + above) >> 1
}
