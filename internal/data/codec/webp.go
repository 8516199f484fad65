package codec

import (
	"encoding/binary"
	"image"
	"iter"

	"golang.org/x/image/webp"
)

func decodeWebP(content []byte, mem *lease) (Image, error) {
	orientation := 1
	for kind, data := range webpChunks(content) {
		switch kind {
		case "ANIM", "ANMF":
			return Image{}, errAnimated
		case "EXIF":
			orientation = exifOrientation(data)
		}
	}
	m, err := library{webp.DecodeConfig, webp.Decode, 0}.read(content, mem)
	if err != nil {
		return Image{}, err
	}
	p := Image{}
	switch m := m.(type) {
	case *image.YCbCr:
		p = fromVP8(m)
	case *image.NYCbCrA:
		p = fromVP8(&m.YCbCr)
		if !m.Opaque() {
			p.C = 4
			for y := range p.H {
				p.Pix = append(p.Pix, m.A[y*m.AStride:][:p.W]...)
			}
		}
	default:
		p = fromImage(m)
	}
	return p.Upright(orientation), nil
}

// webpChunks are the kinds and contents of a WebP file's chunks (RFC 9649, section 2.3).
func webpChunks(content []byte) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for rest := content[12:]; len(rest) >= 8; {
			kind, size := string(rest[:4]), uint64(binary.LittleEndian.Uint32(rest[4:]))
			rest = rest[8:]
			if size > uint64(len(rest)) || !yield(kind, rest[:size]) {
				return
			}
			rest = rest[min(size+size&1, uint64(len(rest))):]
		}
	}
}

// fromVP8 makes RGB of VP8's colours. They are those of video, from 16 to 235, unlike JPEG's,
// for which Go's image package takes them; between the samples of colour, which are one for
// four pixels, it interpolates. Both are as in Google's own decoder, to the bit.
func fromVP8(m *image.YCbCr) Image {
	p := Image{C: 3, H: m.Rect.Dy(), W: m.Rect.Dx()}
	n := p.H * p.W
	p.Pix = make([]uint8, 3*n, 4*n) // room for the opacity
	rows, columns := (p.H+1)/2, (p.W+1)/2
	for y := range p.H {
		near, far := m.CStride*(y/2), m.CStride*beside(y, rows)
		for x := range p.W {
			i, j := x/2, beside(x, columns)
			between := func(plane []uint8) int {
				own, across, along, opposite := int(plane[near+i]), int(plane[far+i]), int(plane[near+j]), int(plane[far+j])
				return ((own+3*across+3*along+opposite+8)>>3 + own) >> 1
			}
			luma, u, v := int(m.Y[y*m.YStride+x])*19077>>8, between(m.Cb), between(m.Cr)
			at := y*p.W + x
			p.Pix[at] = clip(luma + v*26149>>8 - 14234)
			p.Pix[n+at] = clip(luma - u*6419>>8 - v*13320>>8 + 8708)
			p.Pix[2*n+at] = clip(luma + u*33050>>8 - 17685)
		}
	}
	return p
}

// beside is the second nearest of n samples of colour to pixel x; the nearest is x/2.
func beside(x, n int) int { return min(max(x/2-1+2*(x%2), 0), n-1) }

// clip is the byte of a number with 6 binary places.
func clip(v int) uint8 { return uint8(min(max(v>>6, 0), 255)) }
