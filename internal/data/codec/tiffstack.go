package codec

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"regexp"

	"github.com/dploda/dploda/internal/data/problem"
)

const tiffName = "a TIFF file"

// hyperstack matches ImageJ's and OME's descriptions of a file whose pages alternate between channels.
var hyperstack = regexp.MustCompile(`(?s)^ImageJ=.*\nchannels=([2-9]|\d\d)|<OME.*<Channel .*<Channel `)

var errChannelPages = problem.Channels.New("is a TIFF stack with separate pages for several channels: save one channel, or convert it to RGB")

// tiffFile is a classic TIFF file with what its descriptions say.
type tiffFile struct {
	content []byte
	order   binary.ByteOrder
	first   directory
	layout  stackLayout
}

func openTIFF(content []byte) (f tiffFile, err error) {
	if len(content) < 8 {
		return f, errTruncated
	}
	if isSlideTIFF(bytes.NewReader(content)) {
		return f, errSlide
	}
	if content[2] == '+' || content[3] == '+' {
		if content, err = fromBigTIFF(content); err != nil {
			return f, err
		}
	}
	f.content = content
	f.order, f.first = tiffHeader(content)
	f.layout, err = layoutOfStack(content, f.order, f.first)
	return f, err
}

// decodeTIFF reads a file of one picture. It changes content.
func decodeTIFF(content []byte, m *lease) (Image, error) {
	f, err := openTIFF(content)
	if err != nil {
		return Image{}, err
	}
	if f.layout.planes > 1 {
		return Image{}, needsSlices("holds several pictures")
	}
	return f.decode(m)
}

// decode reads the page that the header points to.
func (f tiffFile) decode(m *lease) (Image, error) {
	sortEntries(f.content)
	p, err := decodePage(f.content, m)
	if c := f.layout.calibration; err == nil && c != nil && p.Levels == PlainLevels {
		p.Levels = c
	}
	return p, err
}

// tiffVolume is the planes of a file, without thumbnails and masks. It changes content.
func tiffVolume(content []byte, m *lease) (volume, error) {
	f, err := openTIFF(content)
	if err != nil {
		return volume{}, err
	}
	content, order := f.content, f.order
	if e := f.first.entry(order, tiffDescription); e != nil {
		text := content[min(int(order.Uint32(e[8:])), len(content)):]
		if hyperstack.Match(text[:min(int(order.Uint32(e[4:])), len(text))]) {
			return volume{}, errChannelPages
		}
	}
	var pages []uint32
	room := len(content) / 12 // for entries, unless directories overlap
	for at := order.Uint32(content[4:]); at != 0; {
		d := readDirectory(content, order, at)
		end := int(at) + 2 + 12*len(d.entries)
		if len(d.entries) == 0 || end+4 > len(content) {
			return volume{}, errTruncated
		}
		if pages == nil || d.isPicture(order) {
			pages = append(pages, at)
		}
		// Unlinked, each page is decoded as a file of one, and a circle ends.
		order.PutUint32(content[end:], 0)
		if at, room = d.next, room-len(d.entries); room < 0 {
			return volume{}, errOverlap
		}
	}
	if pages == nil {
		return volume{}, errTruncated
	}
	if l := f.layout; l.planes > 1 {
		return volume{l.planes, sha256.Sum256(content), func(i int) (Image, error) {
			copy(content[l.start:], content[l.start+i*l.size:][:l.size]) // slices are read in ascending order
			return f.decode(m)
		}}, nil
	}
	return volume{len(pages), sha256.Sum256(content), func(i int) (Image, error) {
		order.PutUint32(content[4:], pages[i])
		return f.decode(m)
	}}, nil
}

var errOverlap = errors.New("cannot be decoded (pages that overlap)")
