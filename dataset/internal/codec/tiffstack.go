package codec

import (
	"crypto/sha256"
	"errors"
	"regexp"
)

const tiffName = "a TIFF file"

// hyperstack matches ImageJ's and OME's descriptions of a file whose pages alternate between channels.
var hyperstack = regexp.MustCompile(`(?s)^ImageJ=.*\nchannels=([2-9]|\d\d)|<OME.*<Channel .*<Channel `)

// tiffVolume is the pages of a file, without thumbnails and masks. It changes content.
func tiffVolume(content []byte, m *lease) (volume, error) {
	if len(content) < 8 {
		return volume{}, errTruncated
	}
	order, first := tiffHeader(content)
	if e := first.entry(order, tiffDescription); e != nil {
		text := content[min(int(order.Uint32(e[8:])), len(content)):]
		if hyperstack.Match(text[:min(int(order.Uint32(e[4:])), len(text))]) {
			return volume{}, errors.New("is a TIFF stack with separate pages for several channels: save one channel, or convert it to RGB")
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
			return volume{}, errors.New("cannot be decoded (pages that overlap)")
		}
	}
	if pages == nil {
		return volume{}, errTruncated
	}
	return volume{len(pages), sha256.Sum256(content), func(i int) (Image, error) {
		order.PutUint32(content[4:], pages[i])
		return decodeTIFF(content, m)
	}}, nil
}
