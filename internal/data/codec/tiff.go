package codec

import (
	"encoding/binary"
	"errors"
	"math/bits"
	"slices"

	"golang.org/x/image/tiff"

	"github.com/dploda/dploda/internal/data/problem"
)

// directory is a TIFF file's description of one picture (TIFF 6.0, section 2).
type directory struct {
	entries [][]byte // of 12 bytes: tag, type, count, and the values or where they lie
	next    uint32   // where the next directory lies; 0: there is none
}

// tiffHeader is a file's byte order and its first directory, which is empty where it is damaged.
func tiffHeader(content []byte) (binary.ByteOrder, directory) {
	var order binary.ByteOrder = binary.LittleEndian
	if len(content) < 8 {
		return order, directory{}
	}
	if string(content[:2]) == "MM" {
		order = binary.BigEndian
	}
	return order, readDirectory(content, order, order.Uint32(content[4:]))
}

func readDirectory(content []byte, order binary.ByteOrder, at uint32) (d directory) {
	if uint64(at)+2 > uint64(len(content)) {
		return d
	}
	rest := content[at:]
	n := int(order.Uint16(rest))
	for rest = rest[2:]; len(d.entries) < n && len(rest) >= 12; rest = rest[12:] {
		d.entries = append(d.entries, rest[:12:12])
	}
	if len(d.entries) == n && len(rest) >= 4 {
		d.next = order.Uint32(rest)
	}
	return d
}

// Tags of TIFF 6.0 and its supplements.
const (
	tiffSubfileType  = 254
	tiffWidth        = 256
	tiffHeight       = 257
	tiffBits         = 258
	tiffCompression  = 259
	tiffPhotometric  = 262
	tiffFillOrder    = 266
	tiffDescription  = 270
	tiffStrips       = 273
	tiffSamples      = 277
	tiffStripSizes   = 279
	tiffPlanar       = 284
	tiffSoftware     = 305
	tiffTiles        = 324
	tiffTileSizes    = 325
	tiffSampleFormat = 339
	tiffThumbnail    = 513   // where its JPEG file lies
	tiffDepth        = 32997 // SGI's
	tiffSTKPlanes    = 33629 // MetaMorph's UIC2, with a value for each plane
	tiffFluoView     = 34361 // Olympus's MM_Header
	tiffRaw          = 50706
)

// entry is the entry of a tag, or nil.
func (d directory) entry(order binary.ByteOrder, tag uint16) []byte {
	for _, e := range d.entries {
		if order.Uint16(e) == tag {
			return e
		}
	}
	return nil
}

// number is an entry's only value, or 0 where there is none or are several.
func (d directory) number(order binary.ByteOrder, tag uint16) uint32 {
	e := d.entry(order, tag)
	if e == nil || order.Uint32(e[4:]) != 1 {
		return 0
	}
	if order.Uint16(e[2:]) == 3 { // of 16 bits
		return uint32(order.Uint16(e[8:]))
	}
	return order.Uint32(e[8:])
}

// numbers are an entry's values of 16 or 32 bits; nil where they lie outside the file.
func (d directory) numbers(content []byte, order binary.ByteOrder, tag uint16) (all []int) {
	e := d.entry(order, tag)
	if e == nil {
		return nil
	}
	size, n, values := 4, int(order.Uint32(e[4:])), e[8:]
	if order.Uint16(e[2:]) == 3 {
		size = 2
	}
	if n*size > len(values) {
		values = content[min(int(order.Uint32(values)), len(content)):]
	}
	if n*size > len(values) {
		return nil
	}
	for v := range slices.Chunk(values[:n*size], size) {
		if size == 2 {
			all = append(all, int(order.Uint16(v)))
		} else {
			all = append(all, int(order.Uint32(v)))
		}
	}
	return all
}

// withBitsReversed is a file in which each byte of the strips or tiles has its bits reversed.
func withBitsReversed(content []byte, order binary.ByteOrder, d directory) []byte {
	starts, sizes := d.numbers(content, order, tiffTiles), d.numbers(content, order, tiffTileSizes)
	if starts == nil {
		starts, sizes = d.numbers(content, order, tiffStrips), d.numbers(content, order, tiffStripSizes)
	}
	spans := make([][2]int, min(len(starts), len(sizes)))
	for i := range spans {
		spans[i] = [2]int{starts[i], min(starts[i]+sizes[i], len(content))}
	}
	slices.SortFunc(spans, func(a, b [2]int) int { return a[0] - b[0] })
	out, at := slices.Clone(content), 0
	for _, s := range spans { // which may overlap
		for at = max(at, s[0]); at < s[1]; at++ {
			out[at] = bits.Reverse8(out[at])
		}
	}
	return out
}

// isFax says whether a compression is one of CCITT's.
func isFax(compression uint32) bool { return compression >= 2 && compression <= 4 }

// maxDirectories is how many directories are looked at: they may lead in a circle.
const maxDirectories = 100

// severalPictures says whether a file has more pictures than its first, not counting smaller
// copies and masks.
func severalPictures(content []byte, order binary.ByteOrder, d directory) bool {
	for range maxDirectories {
		if d.next == 0 {
			break
		}
		d = readDirectory(content, order, d.next)
		if d.isPicture(order) {
			return true
		}
	}
	return false
}

func (d directory) isPicture(order binary.ByteOrder) bool {
	return len(d.entries) > 0 && d.number(order, tiffSubfileType)&5 == 0 && d.entry(order, tiffThumbnail) == nil
}

// sortEntries orders the entries of the first directory and drops repeated tags, which the library
// refuses: tifffile writes two descriptions.
func sortEntries(content []byte) {
	order, d := tiffHeader(content)
	byTag := func(a, b []byte) int { return int(order.Uint16(a)) - int(order.Uint16(b)) }
	sorted := slices.CompactFunc(slices.SortedStableFunc(slices.Values(d.entries), byTag), func(a, b []byte) bool { return byTag(a, b) == 0 })
	if len(sorted) == len(d.entries) && slices.IsSortedFunc(d.entries, byTag) {
		return
	}
	rest, next := content[order.Uint32(content[4:]):], make([]byte, 4)
	order.PutUint32(next, d.next)
	copy(rest[2:], slices.Concat(append(sorted, next)...))
	order.PutUint16(rest, uint16(len(sorted)))
}

// decodePage reads the first page of a classic file. It applies the fill order, which the library
// knows for faxes alone: as libtiff does, to the bytes as they are stored.
func decodePage(content []byte, mem *lease) (Image, error) {
	order, first := tiffHeader(content)
	if first.number(order, tiffFillOrder) != 2 || isFax(first.number(order, tiffCompression)) {
		return readTIFF(content, mem)
	}
	p, err := readTIFF(withBitsReversed(content, order, first), mem)
	p.Uncorrected = func() (Image, error) { return readTIFF(slices.Clone(content), mem) }
	return p, err
}

// readTIFF reads what golang.org/x/image/tiff does, and 16 bits with a sign. That package
// looks at the first picture alone, and takes one with its colours apart for another.
func readTIFF(content []byte, mem *lease) (Image, error) {
	order, first := tiffHeader(content)
	signed := false
	switch first.number(order, tiffSampleFormat) {
	case 2:
		format := first.entry(order, tiffSampleFormat)[8:]
		defer copy(format, slices.Clone(format)) // further planes may share the directory
		order.PutUint16(format, 1)
		signed = true
	case 3:
		return Image{}, errors.New("has floating-point numbers, and nothing says which are black and white: save it with 8 or 16 bits a channel")
	}
	switch {
	case first.number(order, tiffSubfileType)&1 != 0 || first.entry(order, tiffRaw) != nil:
		return Image{}, errors.New("is a camera's raw file, or holds a preview alone: convert it to PNG")
	case first.number(order, tiffPhotometric) == 5:
		return Image{}, errors.New("is a TIFF file in the inks of a printer: save it as RGB")
	case first.number(order, tiffPlanar) == 2 && first.number(order, tiffSamples) > 1:
		return Image{}, errors.New("is a TIFF file with a plane for each channel: save it with the channels of a pixel together (planar configuration 1)")
	case first.number(order, tiffPhotometric) != 2 && first.number(order, tiffSamples) > 1 && first.number(order, tiffCompression) != 7:
		return Image{}, problem.Channels.New("is a TIFF file with several channels that are not RGB: save one channel, or convert it to RGB")
	case severalPictures(content, order, first):
		return Image{}, needsSlices("holds several pictures")
	}
	m, err := library{tiff.DecodeConfig, tiff.Decode, 0}.read(content, mem)
	if err != nil {
		return Image{}, err
	}
	p := fromIndexed(m)
	if isFax(first.number(order, tiffCompression)) && first.number(order, tiffPhotometric) == 1 {
		for i := range p.Pix { // a fax's white is the value 0, which is black here; the library overlooks that
			p.Pix[i] ^= 0xff
		}
	}
	if signed {
		if p.Levels == nil {
			return Image{}, errors.New("has 8 bits with a sign a channel: save it without")
		}
		p.Levels = &Levels{Signed: true, Slope: 1}
	}
	return p.Upright(tiffOrientation(content)), nil
}
