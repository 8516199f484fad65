package codec

import (
	"bytes"
	"encoding/binary"
	"errors"
	"iter"

	"github.com/dploda/dploda/internal/data/codec/jpeg2000"
)

// raster is the samples of a JPEG 2000, JPEG-LS or 12-bit JPEG codestream.
type raster = jpeg2000.Image

// fromRaster keeps the low byte of each sample or, with levels, two.
func fromRaster(r *raster, levels *Levels) Image {
	p := Image{C: len(r.Planes), H: r.H, W: r.W, Levels: levels, Uncorrected: undecodable}
	p.Pix = make([]uint8, 0, p.C*p.H*p.W*p.Depth())
	for _, plane := range r.Planes {
		for _, v := range plane {
			if levels != nil {
				p.Pix = append(p.Pix, uint8(v>>8))
			}
			p.Pix = append(p.Pix, uint8(v))
		}
	}
	return p
}

// fromPlainRaster is the image of a file that says nothing else of its samples.
func fromPlainRaster(r *raster, err error) (Image, error) {
	switch {
	case err != nil:
		return Image{}, err
	case len(r.Planes) != 1 && len(r.Planes) != 3:
		return Image{}, errors.New("has neither 1 nor 3 channels: convert it to PNG")
	case r.Bits == 8 && !r.Signed:
		return fromRaster(r, nil), nil
	case r.Bits <= 8:
		return Image{}, errors.New("has fewer than 8 bits a channel, or 8 with a sign: convert it to PNG")
	}
	return fromRaster(r, &Levels{Signed: r.Signed, Slope: 1}), nil
}

// decodeJPEG2000 reads a bare codestream, or a JP2 file of grey or RGB samples (ITU-T T.800, annex I).
func decodeJPEG2000(content []byte, m *lease) (Image, error) {
	for kind, header := range jp2Boxes(content) {
		if kind != "jp2h" {
			continue
		}
		for kind, box := range jp2Boxes(header) {
			const rgb, grey = 16, 17
			if kind == "pclr" || kind == "colr" && len(box) >= 7 && box[0] == 1 && box[6] != rgb && box[6] != grey || kind == "cdef" && reordersChannels(box) {
				return Image{}, errors.New("is a JPEG 2000 file with a palette, or other colours than grey and RGB: convert it to PNG")
			}
		}
	}
	return fromPlainRaster(jpeg2000Raster(content, m))
}

// reordersChannels says whether a channel definition box makes channel i anything but colour i+1.
func reordersChannels(box []byte) bool {
	for at := 2; at+6 <= len(box); at += 6 {
		if box[at+3] != 0 || box[at+5] != box[at+1]+1 {
			return true
		}
	}
	return false
}

func jpeg2000Raster(content []byte, m *lease) (*raster, error) {
	for kind, box := range jp2Boxes(content) {
		if kind == "jp2c" {
			content = box
			break
		}
	}
	var refused error
	r, err := jpeg2000.Decode(content, func(w, h, components int) error {
		refused = m.reserve(w, h, rasterBytes*components)
		return refused
	})
	if err != nil && refused == nil {
		err = damage(err)
	}
	return r, err
}

// rasterBytes is what a sample of a raster takes, with its image.
const rasterBytes = 4 + 2

// jp2Boxes are the types and contents of boxes, of which the last may be cut short. A bare
// codestream has none.
func jp2Boxes(content []byte) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for rest := content; len(rest) >= 8 && !bytes.HasPrefix(rest, []byte(jpeg2000.Magic)); {
			size, head := uint64(binary.BigEndian.Uint32(rest)), uint64(8)
			if size == 1 && len(rest) >= 16 {
				size, head = binary.BigEndian.Uint64(rest[8:]), 16
			}
			if size == 0 || size > uint64(len(rest)) {
				size = uint64(len(rest))
			}
			if size < head || !yield(string(rest[4:8]), rest[head:size]) {
				return
			}
			rest = rest[size:]
		}
	}
}
