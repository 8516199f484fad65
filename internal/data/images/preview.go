package images

import (
	"bytes"
	"image"
	"image/jpeg"
	"image/png"
	"math"

	"golang.org/x/image/draw"
)

// previewPixels bounds a preview, and with that its bytes: at worst about one a pixel.
const previewPixels = 1 << 20

// Preview is a PNG file as a JPEG one that a page can hold, smaller if it has many pixels.
func Preview(picture []byte) ([]byte, error) {
	m, err := png.Decode(bytes.NewReader(picture))
	if err != nil {
		return nil, err
	}
	if size := m.Bounds().Size(); size.X*size.Y > previewPixels {
		scale := math.Sqrt(previewPixels / float64(size.X*size.Y))
		small := image.NewRGBA(image.Rect(0, 0, max(1, int(scale*float64(size.X))), max(1, int(scale*float64(size.Y)))))
		draw.BiLinear.Scale(small, small.Bounds(), m, m.Bounds(), draw.Src, nil)
		m = small
	}
	var b bytes.Buffer
	err = jpeg.Encode(&b, m, &jpeg.Options{Quality: 88})
	return b.Bytes(), err
}
