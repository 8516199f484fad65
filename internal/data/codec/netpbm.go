package codec

import (
	"bytes"
	"encoding/binary"
	"errors"
)

var errNetpbm = errors.New("cannot be decoded (invalid PBM, PGM or PPM data)")

// netpbm reads the text in a PBM, PGM or PPM file, and keeps its first error.
type netpbm struct {
	rest []byte
	err  error
}

// number skips white space and comments, and reads at most so many digits.
func (r *netpbm) number(digits int) (v int) {
	for comment := false; len(r.rest) > 0 && (comment || r.rest[0] <= ' ' || r.rest[0] == '#'); r.rest = r.rest[1:] {
		comment = r.rest[0] == '#' || comment && r.rest[0] != '\n' && r.rest[0] != '\r'
	}
	n := 0
	for ; n < min(digits, len(r.rest)) && r.rest[n] >= '0' && r.rest[n] <= '9'; n++ {
		v = 10*v + int(r.rest[n]-'0')
	}
	if r.rest = r.rest[n:]; n == 0 && r.err == nil {
		if r.err = errNetpbm; len(r.rest) == 0 {
			r.err = errTruncated
		}
	}
	return v
}

// decodeNetpbm reads P1 to P6. Samples of up to 8 bits are scaled to 255; deeper ones keep their values.
func decodeNetpbm(content []byte, m *lease) (Image, error) {
	const digits = 9
	kind, r := content[1], netpbm{rest: content[2:]}
	p, white := Image{C: 1, W: r.number(digits), H: r.number(digits), Uncorrected: undecodable}, 1
	if kind == '3' || kind == '6' {
		p.C = 3
	}
	if kind != '1' && kind != '4' {
		white = r.number(digits)
	}
	if r.err != nil || white < 1 || white > 0xffff {
		return Image{}, errNetpbm
	}
	if white > 255 {
		p.Levels = PlainLevels
	}
	if err := m.reserve(p.W, p.H, p.C*p.Depth()); err != nil {
		return Image{}, err
	}
	n, stride := p.H*p.W, (p.W+7)/8
	size := n * p.C * p.Depth() // text takes at least as much
	if kind == '4' {
		size = p.H * stride
	}
	if len(r.rest) < size || kind >= '4' && len(r.rest) == size {
		return Image{}, errTruncated
	}
	raw := r.rest[1:]
	if len(raw) == size+1 && bytes.HasPrefix(r.rest, []byte("\r\n")) { // a header written on Windows
		raw = raw[1:]
	}
	p.Pix = make([]uint8, n*p.C*p.Depth())
	for i := range n * p.C {
		var v int
		switch {
		case kind == '1':
			v = 1 ^ r.number(1)
		case kind < '4':
			v = r.number(digits)
		case kind == '4':
			v = 1 ^ int(raw[i/p.W*stride+i%p.W/8]>>(7-i%p.W%8)&1)
		case white > 255:
			v = int(binary.BigEndian.Uint16(raw[2*i:]))
		default:
			v = int(raw[i])
		}
		if at, v := i%p.C*n+i/p.C, min(v, white); white > 255 {
			binary.BigEndian.PutUint16(p.Pix[2*at:], uint16(v))
		} else {
			p.Pix[at] = uint8((255*v + white/2) / white)
		}
	}
	return p, r.err
}

func netpbmMagics() (all []string) {
	for _, kind := range "123456" {
		for _, next := range " \t\r\n#" {
			all = append(all, string([]rune{'P', kind, next}))
		}
	}
	return all
}
