package codec

import (
	"encoding/binary"
	"errors"
)

// samples are the Pix of an image of p's shape and levels.
func (f *dicomFile) samples(p Image, m *lease) (pix []uint8, err error) {
	switch f.syntax {
	case dicomJPEG, dicomJPEG12:
		return f.fromCodestream(p, m, jpeg12Raster)
	case dicomLS, dicomLSNear:
		return f.fromCodestream(p, m, jpegLSRaster)
	case dicom2000, dicom2000Lossy:
		return f.fromCodestream(p, m, jpeg2000Raster)
	}
	if err := m.reserve(p.W, p.H, p.C*p.Depth()+3); err != nil { // a palette makes 3 bytes
		return nil, err
	}
	switch f.syntax {
	case dicomRLE:
		pix, err = unpackRLE(f.pixels, p.C*p.Depth(), p.H*p.W, p.Depth())
	case dicomLossless, dicomLossless1:
		var wide, ok bool
		if pix, wide, ok = losslessJPEG(f.pixels, p); !ok {
			err = errors.New("cannot be decoded (lossless JPEG)")
		}
		f.rare = f.rare || wide
	default:
		pix, err = f.native(p)
	}
	if p.Levels != nil {
		f.align(pix, f.number(dicomStored), f.number(dicomHighBit))
	}
	return pix, err
}

// fromCodestream decodes samples that say themselves how many bits they have; whether they have a
// sign the DICOM file says (PS3.5, section 8.2).
func (f *dicomFile) fromCodestream(p Image, m *lease, decode func([]byte, *lease) (*raster, error)) ([]uint8, error) {
	f.rare = true
	r, err := decode(f.pixels, m)
	if err != nil {
		return nil, err
	}
	if r.W != p.W || r.H != p.H || len(r.Planes) != p.C || r.Bits > 8*p.Depth() {
		return nil, errors.New("is a DICOM file whose compressed pixels have another size than it names: " + unpackDICOM)
	}
	pix := fromRaster(r, p.Levels).Pix
	if bits := r.Bits; p.Levels != nil {
		if !f.is(dicom2000, dicom2000Lossy) { // which alone has signs of its own
			bits = min(bits, f.number(dicomStored))
		}
		f.align(pix, bits, bits-1)
	}
	return pix, nil
}

// native are samples that are not compressed, channel by channel, the high byte first.
func (f *dicomFile) native(p Image) ([]uint8, error) {
	n, depth := p.H*p.W, p.Depth()
	if depth == 1 && f.syntax == dicomBigEndian {
		f.rare = true
		f.swapWords()
	}
	if f.photometric() == "YBR_FULL_422" {
		return f.native422(n)
	}
	if len(f.pixels) < p.C*n*depth {
		return nil, errTruncated
	}
	pix := make([]uint8, p.C*n*depth)
	for c := range p.C {
		first, step := c, p.C
		if f.number(dicomPlanar) == 1 {
			first, step = c*n, 1
		}
		for i := range n {
			from := f.pixels[(first+i*step)*depth:]
			if depth == 1 {
				pix[c*n+i] = from[0]
			} else {
				binary.BigEndian.PutUint16(pix[2*(c*n+i):], f.order.Uint16(from))
			}
		}
	}
	return pix, nil
}

// native422 are n pixels of which each two are stored as Y, Y, Cb, Cr.
func (f *dicomFile) native422(n int) ([]uint8, error) {
	if f.rare = true; len(f.pixels) < 2*n {
		return nil, errTruncated
	}
	if len(f.pixels) >= 3*n {
		return nil, errors.New("is a DICOM file that names subsampled colours and holds whole ones: save it as RGB")
	}
	pix := make([]uint8, 3*n)
	for i := range n {
		pair := f.pixels[i/2*4:]
		pix[i], pix[n+i], pix[2*n+i] = pair[i%2], pair[2], pair[3]
	}
	return pix, nil
}

// align puts the bits that are stored in each sample of 16 to its low end, with their sign.
func (f *dicomFile) align(pix []uint8, stored, highBit int) {
	unused, above := 16-stored, 15-highBit
	if unused == 0 {
		return
	}
	for i := 0; i < len(pix); i += 2 {
		s := binary.BigEndian.Uint16(pix[i:]) << above
		if f.number(dicomSigned) != 0 {
			s = uint16(int16(s) >> unused)
		} else {
			s >>= unused
		}
		binary.BigEndian.PutUint16(pix[i:], s)
	}
}

// unpackRLE reads segments of n bytes each: of each channel its high bytes, then its low ones
// (PS3.5, annex G). The header says where they begin.
func unpackRLE(packed []byte, segments, n, depth int) ([]uint8, error) {
	if len(packed) < 64 || int(binary.LittleEndian.Uint32(packed)) != segments {
		return nil, errors.New("cannot be decoded (a wrong number of segments)")
	}
	if len(packed) < segments*n/64 { // no more bytes come of two than 128
		return nil, errTruncated
	}
	pix := make([]uint8, segments*n)
	for s := range segments {
		at := binary.LittleEndian.Uint32(packed[4*(s+1):])
		if uint64(at) > uint64(len(packed)) {
			return nil, errTruncated
		}
		out, rest := s/depth*depth*n+s%depth, packed[at:]
		put := func(b byte) {
			pix[out] = b
			out += depth
		}
		for done := 0; done < n; {
			if len(rest) < 2 {
				return nil, errTruncated
			}
			run, literal := 257-int(rest[0]), int(rest[0])+1
			switch {
			case rest[0] < 128:
				if len(rest) < 1+literal {
					return nil, errTruncated
				}
				for _, b := range rest[1 : 1+min(literal, n-done)] {
					put(b)
				}
				done += literal
				rest = rest[1+literal:]
			case rest[0] > 128:
				for range min(run, n-done) {
					put(rest[1])
				}
				done += run
				rest = rest[2:]
			default:
				rest = rest[1:]
			}
		}
	}
	return pix, nil
}
