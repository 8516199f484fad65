package codec

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"iter"
	"slices"
	"sync"
)

// jpegLayout is what decides which decoder a JPEG file needs.
type jpegLayout struct {
	frame                  byte // its marker
	bits, h, w, components int
	scans                  int
	restarts, huffman      bool
}

func layoutOfJPEG(content []byte) (l jpegLayout) {
	for seg := range jpegSegments(content) {
		switch s := seg.body; {
		case seg.marker == jpegScan:
			l.scans++
		case seg.marker == jpegHuffman:
			l.huffman = true
		case seg.marker == jpegRestarts:
			l.restarts = true
		case l.frame == 0 && len(s) >= 6 && (seg.marker < 0xd0 && seg.marker != jpegHuffman && seg.marker != 0xcc || seg.marker == jpegLSFrame):
			l.frame, l.bits, l.components = seg.marker, int(s[0]), int(s[5])
			l.h, l.w = int(binary.BigEndian.Uint16(s[1:])), int(binary.BigEndian.Uint16(s[3:]))
		}
	}
	return l
}

// jpegDensity is the pixels in a byte if each block takes one bit.
const jpegDensity = 8 * 64

// reserve refuses a file beyond the limits, or reserves its memory.
func (l jpegLayout) reserve(content []byte, m *lease) error {
	perSample := 2
	if l.frame != jpegBaseline || l.scans > 1 {
		perSample += 4 // its coefficient
	}
	switch {
	case l.scans > maxScans:
		return fmt.Errorf("has more than %d scans", maxScans)
	case l.frame == 0: // the decoder says what is wrong
		return nil
	case l.frame > jpegProgressive:
		return errors.New("is a lossless, hierarchical or arithmetically coded JPEG file, which is not read: " + toPNG)
	case checkSize(l.w, l.h) == nil && l.w*l.h > jpegDensity*len(content):
		return errTruncated
	}
	return m.reserve(l.w, l.h, perSample*l.components)
}

func decodeJPEG(content []byte, m *lease) (Image, error) {
	l := layoutOfJPEG(content)
	if l.frame == jpegLSFrame {
		return fromPlainRaster(jpegLSRaster(content, m))
	}
	if l.frame == jpegBaseline && l.scans > 0 && !l.huffman && HasMagic(content, "\xff\xd8") {
		p, err := decodeJPEG(slices.Concat(content[:2], standardHuffman(), content[2:]), m)
		p.Uncorrected = undecodable
		return p, err
	}
	if l.bits == 12 {
		return fromPlainRaster(jpeg12Raster(content, m))
	}
	if err := l.reserve(content, m); err != nil {
		return Image{}, err
	}
	s := factsOfJPEG(content)
	if s.components == 4 && !s.adobe {
		return Image{}, errors.New("is a JPEG file in the inks of a printer that does not say which value is full ink: convert it to RGB")
	}
	byLibrary := func() (Image, error) {
		decoded, err := library{jpeg.DecodeConfig, jpeg.Decode, jpegDensity}.read(content, m)
		if err != nil {
			return Image{}, err
		}
		return s.oriented(decoded, m.arena), nil
	}
	var p Image
	var err error
	if decoded, ok := plainJPEG(content, m.arena); ok {
		p = s.oriented(decoded, m.arena)
	} else if decoded, ok := l.restartedScans(content); ok {
		p = s.oriented(decoded, m.arena)
		p.Uncorrected = byLibrary
	} else {
		p, err = byLibrary()
	}
	if bytes.Count(content, []byte{0xff, jpegScan}) > maxScans { // also where these bytes mark no scan
		p.Uncorrected = undecodable
	}
	return p, err
}

// standardHuffman is the tables of ITU-T T.81, annex K.3, which frames of Motion JPEG leave out.
// Package jpeg writes the same ones.
var standardHuffman = sync.OnceValue(func() (segments []byte) {
	var file bytes.Buffer
	_ = jpeg.Encode(&file, image.NewRGBA(image.Rect(0, 0, 1, 1)), nil) // to memory
	for s := range jpegSegments(file.Bytes()) {
		if s.marker == jpegHuffman {
			segments = append(binary.BigEndian.AppendUint16(append(segments, 0xff, jpegHuffman), uint16(2+len(s.body))), s.body...)
		}
	}
	return segments
})

// restartedScans decodes a file of several scans with restart markers.
func (l jpegLayout) restartedScans(content []byte) (image.Image, bool) {
	if l.scans > 1 && l.restarts {
		if d, ok := decodeScans(content); ok {
			return d.image()
		}
	}
	return nil, false
}

func (s jpegFacts) oriented(decoded image.Image, a *arena) (p Image) {
	if colours, ok := decoded.(*image.YCbCr); ok {
		p = fromYCbCr(colours, a)
	} else {
		p = fromImage(decoded)
	}
	if s.filled {
		return p.unrotated(s.orientation)
	}
	return p.Upright(s.orientation)
}

func jpeg12Raster(content []byte, m *lease) (*raster, error) {
	l := layoutOfJPEG(content)
	if err := l.reserve(content, m); err != nil {
		return nil, err
	}
	if l.components != 1 {
		return nil, errors.New("is a JPEG file with colours of 12 bits, which is not read: " + toPNG)
	}
	d, ok := decodeScans(content)
	if !ok || d.bits != 12 {
		return nil, errors.New("cannot be decoded (invalid JPEG data of 12 bits)")
	}
	return d.raster(), nil
}

// withAdobe is a JPEG file with the marker that says how its colours were transformed: 0 means
// not at all (Adobe's technical note 5116).
func withAdobe(content []byte, transform byte) []byte {
	marker := []byte{0xff, 0xee, 0, 14, 'A', 'd', 'o', 'b', 'e', 0, 100, 0, 0, 0, 0, transform}
	return append(append(append(make([]byte, 0, len(content)+len(marker)), content[:2]...), marker...), content[2:]...)
}

// jpegSegment is a marker with its segment, and what follows it in the file.
type jpegSegment struct {
	marker     byte
	body, rest []byte
}

// jpegSegments yields a file's segments up to the end of its image, behind which phones put a
// video. It passes over coded data and over stray bytes, as decoders do.
func jpegSegments(content []byte) iter.Seq[jpegSegment] {
	return func(yield func(jpegSegment) bool) {
		for rest := content; ; {
			if _, rest, _ = bytes.Cut(rest, []byte{0xff}); len(rest) == 0 {
				return
			}
			switch marker := rest[0]; {
			case marker == jpegEnd:
				yield(jpegSegment{marker: marker})
				return
			case marker < 0xc0 || marker == 0xff || marker >= 0xd0 && marker <= 0xd8: // without a segment
			case len(rest) < 3:
				return
			default:
				end := 1 + int(binary.BigEndian.Uint16(rest[1:]))
				if end < 3 || end > len(rest) || !yield(jpegSegment{marker, rest[3:end], rest[end:]}) {
					return
				}
				rest = rest[end:]
			}
		}
	}
}
