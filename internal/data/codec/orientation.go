package codec

import (
	"bytes"
	"encoding/binary"
)

// jpegFacts are what a JPEG file says before its pixels.
type jpegFacts struct {
	orientation int  // as the camera noted it; 1, as they are, where it did not
	filled      bool // fill bytes come before a marker up to there
	adobe, jfif bool // the file says how its colours were transformed
	shortAdobe  bool // Adobe's segment ends before it does
	components  int
}

func factsOfJPEG(content []byte) jpegFacts {
	f := jpegFacts{orientation: 1}
	filled, found := false, false
	for at := 2; at+4 <= len(content) && content[at] == 0xff; {
		for at+5 <= len(content) && content[at+1] == 0xff { // fill bytes (ITU-T T.81, B.1.1.2)
			at++
			filled = true
		}
		kind, end := content[at+1], at+2+int(binary.BigEndian.Uint16(content[at+2:]))
		if kind == 0xda || end < at+4 || end > len(content) { // the pixels begin, or it is damaged
			break
		}
		segment := content[at+4 : end]
		switch {
		case kind == 0xe1 && !found:
			if tiff, ok := bytes.CutPrefix(segment, []byte("Exif\x00\x00")); ok {
				f.orientation, f.filled, found = tiffOrientation(tiff), filled, true
			}
		case kind == 0xe0:
			f.jfif = f.jfif || bytes.HasPrefix(segment, []byte("JFIF\x00"))
		case kind == 0xee:
			if bytes.HasPrefix(segment, []byte("Adobe")) {
				f.adobe, f.shortAdobe = true, len(segment) < 12
			}
		case kind >= 0xc0 && kind <= 0xc2 && len(segment) >= 6:
			f.components = int(segment[5])
		}
		at = end
	}
	return f
}

// exifOrientation returns the orientation in a PNG or WebP file's EXIF data. Some programs begin those with the header
// that JPEG files have.
func exifOrientation(data []byte) int {
	return tiffOrientation(bytes.TrimPrefix(data, []byte("Exif\x00\x00")))
}

// tiffOrientation is how the pixels must be turned to stand upright, as the camera noted it:
// tag 0x0112 of EXIF 2.3, 1 to 8, in the first directory of EXIF data, which are a TIFF file.
// It is 1, as they are, where the data do not say.
func tiffOrientation(tiff []byte) int {
	order, first := tiffHeader(tiff)
	for _, e := range first.entries {
		if o := int(order.Uint16(e[8:])); order.Uint16(e[:]) == 0x0112 && o >= 1 && o <= 8 {
			return o
		}
	}
	return 1
}

// Upright is the image turned as its orientation says. 5 to 8 exchange rows and columns; the
// others, and these besides, mirror one or both.
func (p Image) Upright(orientation int) Image {
	if orientation == 1 {
		return p
	}
	q := p
	q.Pix, q.turned = make([]uint8, len(p.Pix)), orientation
	if orientation >= 5 {
		q.H, q.W = p.W, p.H
	}
	if p.Indices != nil {
		q.Indices = Image{C: 1, H: p.H, W: p.W, Pix: p.Indices}.Upright(orientation).Pix
	}
	// Of pixel (y, x) the file has what lies at first + y·down + x·right.
	first, down, right := 0, p.W, 1
	switch orientation {
	case 3, 4, 6, 7:
		first, down = (p.H-1)*p.W, -p.W
	}
	switch orientation {
	case 2, 3, 7, 8:
		first, right = first+p.W-1, -1
	}
	if orientation >= 5 {
		down, right = right, down
	}
	depth := p.Depth()
	for c := range q.C {
		for y := range q.H {
			from, row := (c*p.H*p.W + first + y*down), q.Pix[(c*q.H+y)*q.W*depth:][:q.W*depth]
			if depth == 1 {
				for x := range row {
					row[x] = p.Pix[from]
					from += right
				}
				continue
			}
			for x := range q.W {
				row[2*x], row[2*x+1] = p.Pix[2*from], p.Pix[2*from+1]
				from += right
			}
		}
	}
	return q
}

// unrotated is the image as it is stored in a file whose orientation only Transform.Upright applies.
func (p Image) unrotated(orientation int) Image {
	if orientation != 1 {
		p.Orientation = orientation
	}
	return p
}
