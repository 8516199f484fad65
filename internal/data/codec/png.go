package codec

import (
	"encoding/binary"
	"errors"
	"image/png"
	"iter"
)

func decodePNG(content []byte, mem *lease) (Image, error) {
	if animated(content) {
		return Image{}, errAnimated
	}
	m, err := library{png.DecodeConfig, png.Decode, 8 * deflateRatio}.read(content, mem)
	if err != nil {
		return Image{}, err
	}
	var exif []byte
	for kind, data := range pngChunks(content) {
		if kind == "eXIf" {
			exif = data
		}
	}
	return fromImage(m).unrotated(exifOrientation(exif)), nil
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

// pngChunks yields the kinds and contents of a PNG file's chunks.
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
