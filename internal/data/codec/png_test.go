package codec

import (
	"bytes"
	"image"
	"image/color"
	"image/png"
	"testing"

	"github.com/dploda/dploda/internal/data/testfiles"
)

func byPlainPNG(content []byte) (Image, bool) {
	var m lease
	defer m.release()
	return plainPNG(content, &m)
}

// asImagePNG is what image/png makes of a file.
func asImagePNG(file []byte) (Image, error) {
	m, err := png.Decode(bytes.NewReader(file))
	if err != nil {
		return Image{}, err
	}
	return fromImage(m), nil
}

// TestPlainPNG: files of every size and filter are read without image/png, and alike.
func TestPlainPNG(t *testing.T) {
	encoder := png.Encoder{}
	for w := 1; w <= 40; w += 3 {
		for h := 1; h <= 40; h += 4 {
			r := image.Rect(0, 0, w, h)
			for _, m := range []image.Image{testfiles.Drawn(image.NewGray(r)), testfiles.Drawn(image.NewRGBA(r)), waves(r)} {
				encoder.CompressionLevel = png.CompressionLevel(-(w % 4)) // without compression there is no filter
				var b bytes.Buffer
				if err := encoder.Encode(&b, m); err != nil {
					t.Fatal(err)
				}
				p, ok := byPlainPNG(b.Bytes())
				want, err := asImagePNG(b.Bytes())
				if !ok || err != nil || p.C != want.C || p.H != want.H || p.W != want.W || !bytes.Equal(p.Pix, want.Pix) {
					t.Fatalf("%T of %d x %d: %v, %v", m, w, h, ok, err)
				}
			}
		}
	}
}

// waves is an image for which an encoder chooses all filters.
func waves(r image.Rectangle) image.Image {
	m := image.NewRGBA(r)
	for y := range r.Dy() {
		for x := range r.Dx() {
			m.Set(x, y, color.RGBA{uint8(x * y), uint8(5*x + (y/8)*31), uint8(7*y - (x/8)*13), 255})
		}
	}
	return m
}

// FuzzPlainPNG: what is read without image/png, that package reads alike.
func FuzzPlainPNG(f *testing.F) {
	r := image.Rect(0, 0, 9, 12)
	for _, m := range []image.Image{testfiles.Drawn(image.NewGray(r)), testfiles.Drawn(image.NewRGBA(r)), waves(r)} {
		f.Add(testfiles.PNG(f, m))
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		if len(content) < 8 || formatOf(content) == nil || formatOf(content).Name != "a PNG file" {
			return
		}
		p, ok := byPlainPNG(content)
		if !ok {
			return
		}
		if want, err := asImagePNG(content); err != nil || p.C != want.C || p.H != want.H || p.W != want.W || !bytes.Equal(p.Pix, want.Pix) {
			t.Fatalf("%d x %d x %d, image/png: %v", p.C, p.H, p.W, err)
		}
	})
}
