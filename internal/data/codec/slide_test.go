package codec

import (
	"bytes"
	"encoding/binary"
	"testing"
	"testing/fstest"

	"github.com/dploda/dploda/internal/data/problem"
)

// pagesOf is a TIFF file with a square page for each side, and no pixels. Each page also has the given tags.
func pagesOf(tags []uint16, sides ...uint32) []byte {
	order := binary.LittleEndian
	b := []byte("II*\x00")
	for _, side := range sides {
		b = order.AppendUint32(b, uint32(len(b)+4))
		b = order.AppendUint16(b, uint16(2+len(tags)))
		for _, tag := range append([]uint16{tiffWidth, tiffHeight}, tags...) {
			b = order.AppendUint16(order.AppendUint16(b, tag), 4)
			b = order.AppendUint32(order.AppendUint32(b, 1), side)
		}
	}
	return order.AppendUint32(b, 0)
}

func TestSlidesAreRefused(t *testing.T) {
	tiled, geo := []uint16{tiffTiles}, []uint16{tiffTiles, 34735}
	for name, c := range map[string]struct {
		content []byte
		slide   bool
	}{
		"levels.tif":    {pagesOf(tiled, 512, 256), true},
		"huge.tiff":     {pagesOf(tiled, 50_000), true},
		"any.svs":       {[]byte("whatever"), true},
		"no ending":     {pagesOf(tiled, 512, 128), true},
		"one tile.tif":  {pagesOf(tiled, 512), false},
		"stack.tif":     {pagesOf(tiled, 512, 512), false},
		"thumbnail.tif": {pagesOf(nil, 512, 64), false},
		"map.tif":       {pagesOf(geo, 512, 256), false},
	} {
		for _, s := range []Slices{{}, {Count: 2}} {
			in, err := Input{File: bytes.NewReader(c.content)}.WithHeader(fstest.MapFS{}, name)
			if err == nil {
				_, err = UseSlices(in, s, func(Image) (any, error) { return nil, nil })
			}
			if problem.WholeSlide.In(err) != c.slide {
				t.Errorf("%s with %d slices: %v", name, s.Count, err)
			}
		}
	}
}

func FuzzSlide(f *testing.F) {
	f.Add(pagesOf([]uint16{tiffTiles}, 512, 256))
	f.Add([]byte("II+\x00\x08\x00\x00\x00\x10\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, content []byte) {
		if isSlideTIFF(bytes.NewReader(content)) && formatOf(content) == nil {
			t.Error("a file that is no TIFF file is taken for a slide")
		}
	})
}
