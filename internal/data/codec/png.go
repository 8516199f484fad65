package codec

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"image/png"
	"io"
	"iter"
	"math/bits"
	"sync"

	"github.com/klauspost/compress/zlib"
)

func decodePNG(content []byte, mem *lease) (Image, error) {
	if animated(content) {
		return Image{}, errAnimated
	}
	p, ok := plainPNG(content, mem)
	if !ok {
		m, err := library{png.DecodeConfig, png.Decode, 8 * deflateRatio}.read(content, mem)
		if err != nil {
			return Image{}, err
		}
		p = fromImage(m)
	}
	var exif []byte
	for kind, data := range pngChunks(content) {
		if kind == "eXIf" {
			exif = data
		}
	}
	return p.unrotated(exifOrientation(exif)), nil
}

// deflateRatio is how many bytes come of one at most.
const deflateRatio = 1032

var errAnimated = errors.New("is animated; keep one picture of it")

// animated looks for an acTL chunk before the pixels (the APNG specification).
func animated(content []byte) bool {
	for kind := range pngChunks(content) {
		if kind == "acTL" || kind == "IDAT" {
			return kind == "acTL"
		}
	}
	return false
}

// pngChunks are the kinds and contents of a PNG file's chunks.
func pngChunks(content []byte) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for rest := content[8:]; len(rest) >= 12; {
			size := uint64(binary.BigEndian.Uint32(rest))
			if size > uint64(len(rest)-12) || !yield(string(rest[4:8]), rest[8:8+size]) {
				return
			}
			rest = rest[12+size:]
		}
	}
}

// plainPNG decodes grey and RGB files of 8 bits, not interlaced, faster than image/png does.
// Whatever is unusual or wrong with a file it leaves to that package.
func plainPNG(content []byte, mem *lease) (p Image, ok bool) {
	header, packed := pngPixels(content)
	if len(header) != 13 || [5]byte(header[8:]) != [5]byte{8, header[9]} || header[9] != 0 && header[9] != 2 {
		return p, false
	}
	p = Image{C: 1 + int(header[9]), H: int(binary.BigEndian.Uint32(header[4:])), W: int(binary.BigEndian.Uint32(header))}
	if checkSize(p.W, p.H) != nil || len(packed) < p.C*p.H*p.W/deflateRatio || mem.reserve(p.W, p.H, p.C) != nil {
		return p, false
	}
	source := bytes.NewReader(packed)
	z, err := inflater(source)
	if err != nil {
		return p, false
	}
	defer inflaters.Put(z)
	defer source.Reset(nil) // or the pool would keep the file
	n := p.H * p.W
	p.Pix = mem.arena.alloc(p.C * n)
	above, row := make([]byte, p.C*p.W), make([]byte, 1+p.C*p.W) // which begins with its filter
	for y := range p.H {
		if _, err := io.ReadFull(z, row); err != nil || row[0] > 4 {
			return p, false
		}
		now := row[1:]
		unfilter(row[0], now, above, p.C)
		copy(above, now)
		if p.C == 1 {
			copy(p.Pix[y*p.W:], now)
			continue
		}
		red, green, blue := p.Pix[y*p.W:][:p.W], p.Pix[n+y*p.W:][:p.W], p.Pix[2*n+y*p.W:][:p.W]
		for x := range red {
			red[x], green[x], blue[x] = now[3*x], now[3*x+1], now[3*x+2]
		}
	}
	extra, err := z.Read(row[:1]) // at the end the reader compares the sum of all
	return p, extra == 0 && err == io.EOF && source.Len() == 0
}

// inflaters are reused: one takes more memory than a small image.
var inflaters sync.Pool

func inflater(source io.Reader) (io.Reader, error) {
	if z := inflaters.Get(); z != nil {
		return z.(io.Reader), z.(zlib.Resetter).Reset(source, nil)
	}
	return zlib.NewReader(source)
}

// pngPixels are the header and the packed pixels of a file in which each chunk is sound, and none
// is there that changes how pixels are read.
func pngPixels(content []byte) (header, packed []byte) {
	parts, ended := [][]byte{}, false
	for rest := content[8:]; ; {
		if len(rest) < 12 || uint64(binary.BigEndian.Uint32(rest)) > uint64(len(rest)-12) {
			return nil, nil
		}
		end := 8 + int(binary.BigEndian.Uint32(rest))
		kind, data := string(rest[4:8]), rest[8:end]
		if crc32.ChecksumIEEE(rest[4:end]) != binary.BigEndian.Uint32(rest[end:]) {
			return nil, nil
		}
		switch {
		case kind == "IHDR" && header == nil:
			header = data
		case header == nil:
			return nil, nil
		case kind == "IDAT" && !ended:
			parts = append(parts, data)
		case kind == "IEND" && len(data) == 0 && len(parts) == 1:
			return header, parts[0]
		case kind == "IEND" && len(data) == 0:
			return header, bytes.Join(parts, nil)
		case kind == "tRNS" || kind[0] < 'a': // transparent, or a chunk that must be understood
			return nil, nil
		default:
			ended = len(parts) > 0
		}
		rest = rest[end+4:]
	}
}

// unfilter undoes the filter of a row whose pixels have size bytes (PNG, section 9.2).
func unfilter(filter byte, row, above []byte, size int) {
	above = above[:len(row)]
	switch filter {
	case 1: // the pixel before
		for i := size; i < len(row); i++ {
			row[i] += row[i-size]
		}
	case 2: // the pixel above
		for i, a := range above {
			row[i] += a
		}
	case 3: // the mean of both
		for i := range min(size, len(row)) {
			row[i] += above[i] / 2
		}
		for i := size; i < len(row); i++ {
			row[i] += uint8((int(row[i-size]) + int(above[i])) / 2)
		}
	case 4:
		if size == 3 {
			unfilterRGB(row, above)
			return
		}
		before, corner := 0, 0
		for i, a := range above {
			row[i] += uint8(nearest(before, int(a), corner))
			before, corner = int(row[i]), int(a)
		}
	}
}

// unfilterRGB undoes filter 4 of all channels side by side: within one, each pixel waits for the
// pixel before.
func unfilterRGB(row, above []byte) {
	var r, g, b, r0, g0, b0 int // the pixel before, and the one above it
	for len(row) >= 3 && len(above) >= 3 {
		r1, g1, b1 := int(above[0]), int(above[1]), int(above[2])
		r = (int(row[0]) + nearest(r, r1, r0)) & 255
		g = (int(row[1]) + nearest(g, g1, g0)) & 255
		b = (int(row[2]) + nearest(b, b1, b0)) & 255
		row[0], row[1], row[2] = uint8(r), uint8(g), uint8(b)
		r0, g0, b0 = r1, g1, b1
		row, above = row[3:], above[3:]
	}
}

// nearest is the Paeth predictor: of the pixel before, the one above and the one above the pixel
// before, the first that is the nearest to their gradient. It has no branches, which the noise of
// a photograph would make a processor guess wrongly.
func nearest(before, above, corner int) int {
	toBefore, toAbove := above-corner, before-corner
	toCorner := magnitude(toBefore + toAbove)
	toBefore, toAbove = magnitude(toBefore), magnitude(toAbove)
	best := before
	if toAbove < toBefore {
		best = above
	}
	if toCorner < min(toBefore, toAbove) {
		best = corner
	}
	return best
}

func magnitude(x int) int {
	sign := x >> (bits.UintSize - 1)
	return (x ^ sign) - sign
}
