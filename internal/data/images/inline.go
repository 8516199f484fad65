package images

import (
	"bytes"
	"encoding/base64"
	"image/jpeg"
)

// inlineSide bounds the sides of an image inside a page.
const inlineSide = 256

// Small reports that a page shows the image's pixels as squares.
func (m Image) Small() bool { return max(m.H, m.W) <= smallSide }

// DataURL is the image for a page: exact if it is Small, and else as JPEG.
func (m Image) DataURL() string {
	var b bytes.Buffer
	format := "png"
	if m.Small() {
		_ = pngEncoder.Encode(&b, m.standard()) // into memory: cannot fail
	} else {
		format = "jpeg"
		_ = jpeg.Encode(&b, shrink(m, (max(m.H, m.W)+inlineSide-1)/inlineSide).standard(), &jpeg.Options{Quality: 90})
	}
	return "data:image/" + format + ";base64," + base64.StdEncoding.EncodeToString(b.Bytes())
}

// At is one image of a set.
func At(s Set, i int) Image {
	c, h, w := s.Shape()
	return Image{C: c, H: h, W: w, Pix: s.Image(i)}
}
