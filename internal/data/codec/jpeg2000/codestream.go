// Package jpeg2000 decodes the codestreams of JPEG 2000, part 1 (ITU-T T.800), of 1 to 4
// components with at most 16 bits. All of it is integer arithmetic, the irreversible wavelet too, so
// that every machine gets the same samples. Sections that comments name are those of T.800.
package jpeg2000

import (
	"encoding/binary"
	"errors"
	"fmt"
	"image"
	"io"
	"slices"
)

// Image is a decoded codestream.
type Image struct {
	W, H   int
	Bits   int
	Signed bool
	Planes [][]int32 // of each component, row by row
}

// Magic is what a codestream begins with: the markers SOC and SIZ.
const Magic = "\xff\x4f\xff\x51"

// Markers (table A.2), without their first byte.
const (
	markerCAP = 0x50
	markerCOD = 0x52
	markerCOC = 0x53
	markerQCD = 0x5c
	markerQCC = 0x5d
	markerRGN = 0x5e
	markerPOC = 0x5f
	markerPPM = 0x60
	markerPPT = 0x61
	markerSOT = 0x90
	markerSOD = 0x93
)

var (
	errHeader    = errors.New("an invalid JPEG 2000 header")
	errPacket    = errors.New("an invalid JPEG 2000 packet")
	errTruncated = io.ErrUnexpectedEOF
)

func unsupported(feature string) error { return fmt.Errorf("unsupported: JPEG 2000 with %s", feature) }

// parameters say how a tile is coded.
type parameters struct {
	progression, layers int
	colourTransform     bool
	components          []component
}

type component struct {
	levels         int         // of the wavelet decomposition
	block          image.Point // log2 of a code-block's size
	style          byte        // of code-blocks
	reversible     bool
	precincts      []byte // log2 of their size at each resolution; nil: the largest
	quantization   []byte // a QCD or QCC segment
	hasCOC, hasQCC bool   // in this header: they override its COD and QCD
}

type tile struct {
	parameters
	data []byte // the packets of all its tile-parts
}

type decoder struct {
	Image
	area     image.Rectangle // of the image on the reference grid
	first    image.Rectangle // the first tile, not clipped
	tileGrid image.Point     // how many tiles there are, across and down
}

// Decode decodes a codestream. It calls reserve before it takes memory for samples, and returns
// its error as it is.
func Decode(data []byte, reserve func(w, h, components int) error) (*Image, error) {
	if len(data) < 4 || string(data[:4]) != Magic {
		return nil, errHeader
	}
	siz, data, err := segment(data[2:])
	if err != nil {
		return nil, err
	}
	var d decoder
	if err := d.readSize(siz); err != nil {
		return nil, err
	}
	tiles, err := d.readTiles(data)
	if err != nil {
		return nil, err
	}
	if err := reserve(d.W, d.H, len(d.Planes)); err != nil {
		return nil, err
	}
	for c := range d.Planes {
		d.Planes[c] = make([]int32, d.W*d.H)
	}
	for i, t := range tiles {
		corner := image.Pt(i%d.tileGrid.X*d.first.Dx(), i/d.tileGrid.X*d.first.Dy())
		if err := d.decodeTile(t, d.first.Add(corner).Intersect(d.area)); err != nil {
			return nil, err
		}
	}
	return &d.Image, nil
}

// segment splits data behind the marker segment that it begins with.
func segment(data []byte) (body, rest []byte, err error) {
	if len(data) < 4 {
		return nil, nil, errTruncated
	}
	end := 2 + int(binary.BigEndian.Uint16(data[2:]))
	switch {
	case data[0] != 0xff || end < 4:
		return nil, nil, errHeader
	case end > len(data):
		return nil, nil, errTruncated
	}
	return data[4:end], data[end:], nil
}

// readSize reads the SIZ segment (A.5.1).
func (d *decoder) readSize(s []byte) error {
	if len(s) < 39 || len(s) != 36+3*int(binary.BigEndian.Uint16(s[34:])) {
		return errHeader
	}
	point := func(at int) image.Point {
		return image.Pt(int(binary.BigEndian.Uint32(s[at:])), int(binary.BigEndian.Uint32(s[at+4:])))
	}
	d.area = image.Rectangle{Min: point(10), Max: point(2)}
	d.first = image.Rectangle{Min: point(26), Max: point(26).Add(point(18))}
	if d.area.Empty() || !d.area.Min.In(d.first) {
		return errHeader
	}
	d.W, d.H, d.Bits, d.Signed = d.area.Dx(), d.area.Dy(), int(s[36]&0x7f)+1, s[36]&0x80 != 0
	span := d.area.Max.Sub(d.first.Min)
	d.tileGrid = image.Pt((span.X-1)/d.first.Dx()+1, (span.Y-1)/d.first.Dy()+1)
	for c := range slices.Chunk(s[36:], 3) {
		if c[0] != s[36] || c[1] != 1 || c[2] != 1 {
			return unsupported("subsampled or unlike components")
		}
		d.Planes = append(d.Planes, nil)
	}
	switch {
	case d.tileGrid.X > 1<<16/d.tileGrid.Y:
		return errHeader
	case s[0]&0x80 != 0:
		return unsupported("extensions of its part 2")
	case d.Bits > 16 || len(d.Planes) > 4:
		return unsupported("more than 16 bits or 4 components")
	}
	return nil
}

// readTiles reads the main header and gathers each tile's parts (A.4).
func (d *decoder) readTiles(data []byte) ([]*tile, error) {
	main := parameters{components: make([]component, len(d.Planes))}
	data, err := main.read(data, markerSOT)
	if err != nil {
		return nil, err
	}
	tiles := make([]*tile, d.tileGrid.X*d.tileGrid.Y)
	for len(data) >= 2 && data[0] == 0xff && data[1] == markerSOT {
		if len(data) < 12 {
			return nil, errTruncated
		}
		i, length := int(binary.BigEndian.Uint16(data[4:])), int(binary.BigEndian.Uint32(data[6:]))
		if length == 0 { // the last one, up to the end
			length = len(data)
		}
		switch {
		case i >= len(tiles) || length < 12:
			return nil, errHeader
		case length > len(data):
			return nil, errTruncated
		case tiles[i] == nil:
			tiles[i] = &tile{parameters: main.inherited()}
		}
		if length > 12 { // else it is empty
			packets, err := tiles[i].read(data[12:length], markerSOD)
			if err != nil {
				return nil, err
			}
			tiles[i].data = append(tiles[i].data, packets[2:]...)
		}
		data = data[length:]
	}
	if slices.Contains(tiles, nil) {
		return nil, errTruncated
	}
	return tiles, nil
}

// inherited are the main header's parameters as a tile begins with them.
func (p parameters) inherited() parameters {
	p.components = slices.Clone(p.components)
	for i := range p.components {
		p.components[i].hasCOC, p.components[i].hasQCC = false, false
	}
	return p
}

// read takes a header's segments, and returns the data from the marker that ends it.
func (p *parameters) read(data []byte, end byte) ([]byte, error) {
	for len(data) < 2 || data[0] != 0xff || data[1] != end {
		s, rest, err := segment(data)
		if err == nil {
			err = p.take(data[1], s)
		}
		if err != nil {
			return nil, err
		}
		data = rest
	}
	return data, nil
}

// take applies one segment (A.6).
func (p *parameters) take(marker byte, s []byte) (err error) {
	switch marker {
	case markerCOD:
		if len(s) < 5 || s[1] > cprl {
			return errHeader
		}
		p.progression, p.layers, p.colourTransform = int(s[1]), int(binary.BigEndian.Uint16(s[2:])), s[4] != 0
		for i := range p.components {
			if c := &p.components[i]; !c.hasCOC && err == nil {
				err = c.readCoding(s[0], s[5:])
			}
		}
	case markerQCD:
		for i := range p.components {
			if c := &p.components[i]; !c.hasQCC {
				c.quantization = s
			}
		}
	case markerCOC, markerQCC:
		if len(s) < 2 || int(s[0]) >= len(p.components) {
			return errHeader
		}
		if c := &p.components[s[0]]; marker == markerQCC {
			c.hasQCC, c.quantization = true, s[1:]
		} else {
			c.hasCOC, err = true, c.readCoding(s[1], s[2:])
		}
	case markerCAP:
		return unsupported("high-throughput coding")
	case markerRGN:
		return unsupported("a region of interest")
	case markerPOC:
		return unsupported("changes of the progression order")
	case markerPPM, markerPPT:
		return unsupported("packed packet headers")
	}
	return err
}

// readCoding reads what COD and COC have in common (table A.15).
func (c *component) readCoding(flags byte, s []byte) error {
	if len(s) < 5 || s[0] > 32 || int(s[1])+int(s[2]) > 8 || s[3] >= 0x40 || s[4] > 1 {
		return errHeader
	}
	c.levels, c.block, c.style, c.reversible, c.precincts = int(s[0]), image.Pt(int(s[1])+2, int(s[2])+2), s[3], s[4] == 1, nil
	if flags&1 == 0 {
		return nil
	}
	c.precincts = s[5:]
	if len(c.precincts) <= c.levels || slices.ContainsFunc(c.precincts[1:], func(b byte) bool { return b&15 == 0 || b>>4 == 0 }) {
		return errHeader
	}
	return nil
}

// stepSize is the quantization of subband i, in the order of the codestream (E.1.1): the number of
// its bit-planes, and the exponent and mantissa of its step.
func (c *component) stepSize(i int) (planes, exponent, mantissa int, err error) {
	q := c.quantization
	switch {
	case len(q) > 1+i && q[0]&31 == 0:
		exponent = int(q[1+i] >> 3)
	case len(q) >= 3 && q[0]&31 == 1: // derived from the first
		v := int(binary.BigEndian.Uint16(q[1:]))
		exponent, mantissa = max(0, v>>11-max(0, i-1)/3), v&0x7ff
	case len(q) >= 3+2*i && q[0]&31 == 2:
		v := int(binary.BigEndian.Uint16(q[1+2*i:]))
		exponent, mantissa = v>>11, v&0x7ff
	default:
		return 0, 0, 0, errHeader
	}
	return int(q[0]>>5) + exponent - 1, exponent, mantissa, nil
}
