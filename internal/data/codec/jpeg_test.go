package codec

import (
	"bytes"
	"crypto/sha256"
	_ "embed"
	"fmt"
	"image"
	"image/color"
	"image/jpeg"
	"testing"

	"github.com/dploda/dploda/internal/data/testfiles"
)

// sameAsImageJPEG says whether image/jpeg decodes a file to the same samples.
func sameAsImageJPEG(t *testing.T, file []byte, got image.Image) bool {
	t.Helper()
	want, err := jpeg.Decode(bytes.NewReader(file))
	if err != nil {
		t.Errorf("image/jpeg: %v", err)
		return false
	}
	switch want := want.(type) {
	case *image.Gray:
		got, ok := got.(*image.Gray)
		return ok && got.Rect == want.Rect && got.Stride == want.Stride && bytes.Equal(got.Pix, want.Pix)
	case *image.YCbCr:
		got, ok := got.(*image.YCbCr)
		return ok && got.Rect == want.Rect && got.SubsampleRatio == want.SubsampleRatio && got.YStride == want.YStride && got.CStride == want.CStride &&
			bytes.Equal(got.Y, want.Y) && bytes.Equal(got.Cb, want.Cb) && bytes.Equal(got.Cr, want.Cr)
	}
	return false
}

// TestPlainJPEG: files of every size and quality are read without image/jpeg, and to the same
// samples, those beyond the edge included.
func TestPlainJPEG(t *testing.T) {
	for w := 1; w <= 50; w += 7 {
		for h := 1; h <= 50; h += 6 {
			for quality := 1; quality <= 100; quality += 11 {
				r := image.Rect(0, 0, w, h)
				for _, m := range []image.Image{testfiles.Drawn(image.NewGray(r)), testfiles.Drawn(image.NewRGBA(r)), waves(r)} {
					var b bytes.Buffer
					if err := jpeg.Encode(&b, m, &jpeg.Options{Quality: quality}); err != nil {
						t.Fatal(err)
					}
					if got, ok := plainJPEG(b.Bytes(), nil); !ok || !sameAsImageJPEG(t, b.Bytes(), got) {
						t.Fatalf("%T of %d x %d, quality %d: other samples (%v)", m, w, h, quality, ok)
					}
				}
			}
		}
	}
}

// FuzzPlainJPEG: what is read without image/jpeg, that package reads to the same samples.
func FuzzPlainJPEG(f *testing.F) {
	r := image.Rect(0, 0, 21, 19)
	for _, m := range []image.Image{testfiles.Drawn(image.NewGray(r)), testfiles.Drawn(image.NewRGBA(r)), waves(r)} {
		f.Add(testfiles.JPEG(f, m))
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		if len(content) < 2 || content[0] != 0xff || content[1] != 0xd8 {
			return
		}
		if c, err := jpeg.DecodeConfig(bytes.NewReader(content)); err != nil || c.Width*c.Height > 1<<20 {
			return
		}
		if got, ok := plainJPEG(content, nil); ok && !sameAsImageJPEG(t, content, got) {
			t.Fatal("other samples")
		}
	})
}

// colours is a JPEG file of 21 x 19 pixels, as Go 1.26 writes it.
//
//go:embed testdata/colours.jpg
var colours []byte

// Image tags are of decoded pixels, and JPEG does not fix these: Go 1.26 decodes this file to
// others than Go 1.25. If the second half fails with a new Go, no site knows its charged
// progressive JPEG images any more, and another data domain would take them: they must be decoded
// here then, as plain ones are.
func TestPixelsOfJPEGFilesStay(t *testing.T) {
	p, err := Decode(bytes.NewReader(colours))
	if err != nil {
		t.Fatal(err)
	}
	m, err := jpeg.Decode(bytes.NewReader(colours))
	if err != nil {
		t.Fatal(err)
	}
	const want = "7207ae872f4cd4db0033d3215701cf106a01677c36945c9bab222a7bd96d758b"
	for decoder, p := range map[string]Image{"ours": p, "image/jpeg": fromImage(m)} {
		if got := fmt.Sprintf("%x", sha256.Sum256(p.Pix)); got != want {
			t.Errorf("%s: the pixels' hash is %s, want %s", decoder, got, want)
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
