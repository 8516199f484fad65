package codec

import (
	"bytes"
	"encoding/binary"
	"io"
	"path"
	"strings"

	"github.com/dploda/dploda/internal/data/problem"
)

// A whole slide shrunk to a run's size would show no cell, so it is refused in any format.
var errSlide = problem.WholeSlide.New("is a whole slide, which would show no cells at the size of one image: " +
	"cut it into tiles with a library such as OpenSlide, a folder for each slide, as examples/slides.py of dploda's source does")

// isSlideFile knows a slide by the ending of its name or, since it may be too large to be read whole, by a TIFF file's directories.
func isSlideFile(file io.Reader, name string) bool {
	switch strings.ToLower(path.Ext(name)) {
	case ".svs", ".ndpi", ".mrxs", ".scn", ".bif", ".vms", ".vmu", ".svslide", ".isyntax", ".vsi", ".kfb":
		return true
	case ".tif", ".tiff", ".btf", ".tf8", ".qptiff":
		at, seeks := file.(io.ReaderAt)
		return seeks && isSlideTIFF(at)
	}
	return false
}

// A tiffPage is what tells a slide's pages from others.
type tiffPage struct {
	width, height uint64
	tiled         bool
	hasLevels     bool // it names pages of its own, as OME-TIFF's levels are
	isMap         bool // of GeoTIFF, whose small tiles have levels too
	next          uint64
}

// isSlideTIFF reports whether a file is in tiles, and is either huge or has its picture at a lower resolution too.
func isSlideTIFF(file io.ReaderAt) bool {
	const hugeSide, pagesTried = 8192, 4 // a thumbnail may lie between the levels
	head := make([]byte, 16)
	if _, err := file.ReadAt(head, 0); err != nil {
		return false
	}
	f := formatOfTIFF(head)
	if f.order == nil {
		return false
	}
	first := f.page(file, f.number(head[f.word:][:f.word]))
	if !first.tiled || first.isMap {
		return false
	}
	page := first
	for range pagesTried {
		page = f.page(file, page.next)
		if page.tiled && page.width < first.width {
			return true
		}
	}
	return first.hasLevels || min(first.width, first.height) >= hugeSide
}

// tiffFormat is the byte order of a file, which is nil unless it is a TIFF file, and the bytes of its offsets and counts.
type tiffFormat struct {
	order       binary.ByteOrder
	word, count int
}

func formatOfTIFF(head []byte) tiffFormat {
	switch string(head[:4]) {
	case "II*\x00":
		return tiffFormat{binary.LittleEndian, 4, 2}
	case "MM\x00*":
		return tiffFormat{binary.BigEndian, 4, 2}
	case "II+\x00":
		return tiffFormat{binary.LittleEndian, 8, 8}
	case "MM\x00+":
		return tiffFormat{binary.BigEndian, 8, 8}
	}
	return tiffFormat{}
}

func (f tiffFormat) number(b []byte) uint64 {
	return uint64(numberType{'u', len(b)}.read(b, f.order))
}

// page reads the directory at an offset. It is empty where there is none, or a damaged one.
func (f tiffFormat) page(file io.ReaderAt, offset uint64) tiffPage {
	const maxEntries, maxOffset = 1024, 1 << 52
	const subPages, geoKeys, shortType = 330, 34735, 3
	var page tiffPage
	count := make([]byte, f.count)
	if offset == 0 || offset > maxOffset {
		return page
	}
	if _, err := file.ReadAt(count, int64(offset)); err != nil || f.number(count) > maxEntries {
		return page
	}
	size := 4 + 2*f.word
	entries := bytes.NewBuffer(make([]byte, int(f.number(count))*size+f.word))
	if n, _ := file.ReadAt(entries.Bytes(), int64(offset)+int64(f.count)); n < entries.Len() {
		return page
	}
	for entries.Len() > f.word {
		entry := entries.Next(size)
		value := entry[4+f.word:][:4]
		if f.order.Uint16(entry[2:]) == shortType {
			value = value[:2]
		}
		switch f.order.Uint16(entry) {
		case tiffWidth:
			page.width = f.number(value)
		case tiffHeight:
			page.height = f.number(value)
		case tiffTiles:
			page.tiled = true
		case subPages:
			page.hasLevels = true
		case geoKeys:
			page.isMap = true
		}
	}
	page.next = f.number(entries.Bytes())
	return page
}

// isSlide reports a DICOM file of the class VL Whole Slide Microscopy Image (PS3.4, annex B.5).
func (f *dicomFile) isSlide() bool {
	return dicomText(f.facts[dicomClassUID]) == "1.2.840.10008.5.1.4.1.1.77.1.6"
}
