package dataset

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"image"
	"image/color"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/testfiles"
)

// chunk is a chunk of a PNG file.
func chunk(kind string, data ...byte) []byte {
	b := binary.BigEndian.AppendUint32(nil, uint32(len(data)))
	b = append(append(b, kind...), data...)
	return binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b[4:]))
}

// afterHeader puts a chunk behind a PNG file's IHDR.
func afterHeader(file, chunk []byte) []byte { return slices.Concat(file[:33], chunk, file[33:]) }

// announcing is a PNG file whose header lies about its size.
func announcing(file []byte, w, h uint32) []byte {
	size := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, w), h)
	return slices.Concat(file[:8], chunk("IHDR", append(size, file[24:29]...)...), file[33:])
}

// TestDecodePicture holds every layout of pixels against the standard library's
// At, one pixel after another.
func TestDecodePicture(t *testing.T) {
	r := image.Rect(0, 0, 5, 3)
	palette := color.Palette{color.NRGBA{1, 2, 3, 255}, color.NRGBA{200, 100, 50, 255}, color.NRGBA{0, 255, 0, 255}}
	for name, c := range map[string]struct {
		file []byte
		c    int
	}{
		"grey PNG":          {testfiles.PNG(t, testfiles.Drawn(image.NewGray(r))), 1},
		"RGB PNG":           {testfiles.PNG(t, testfiles.Drawn(image.NewRGBA(r))), 3},
		"opaque alpha PNG":  {testfiles.PNG(t, testfiles.Drawn(opaque{image.NewNRGBA(r)})), 3},
		"palette PNG":       {testfiles.PNG(t, testfiles.Drawn(image.NewPaletted(r, palette))), 3},
		"grey JPEG":         {testfiles.JPEG(t, testfiles.Drawn(image.NewGray(r))), 1},
		"RGB JPEG":          {testfiles.JPEG(t, testfiles.Drawn(image.NewRGBA(r))), 3},
		"with a text":       {afterHeader(testfiles.PNG(t, testfiles.Drawn(image.NewRGBA(r))), chunk("tEXt", 97, 0, 98)), 3},
		"bytes at its end":  {append(testfiles.JPEG(t, testfiles.Drawn(image.NewRGBA(r))), 0, 0), 3},
		"one pixel":         {testfiles.PNG(t, testfiles.Drawn(image.NewGray(image.Rect(0, 0, 1, 1)))), 1},
		"larger than a tap": {testfiles.PNG(t, testfiles.Drawn(image.NewRGBA(image.Rect(0, 0, 70, 90)))), 3},
	} {
		p, err := codec.Decode(bytes.NewReader(c.file))
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		want, _, err := image.Decode(bytes.NewReader(c.file))
		if err != nil {
			t.Fatal(err)
		}
		b := want.Bounds()
		if p.C != c.c || p.W != b.Dx() || p.H != b.Dy() {
			t.Errorf("%s: %d channels of %d x %d", name, p.C, p.W, p.H)
			continue
		}
		for y := range p.H {
			for x := range p.W {
				r, g, b, _ := want.At(x, y).RGBA()
				for ch, v := range []uint32{r, g, b}[:p.C] {
					if got := p.Pix[(ch*p.H+y)*p.W+x]; got != uint8(v>>8) {
						t.Fatalf("%s: channel %d at %d,%d is %d, want %d", name, ch, x, y, got, v>>8)
					}
				}
			}
		}
	}
}

// opaque is an image whose encoder writes its alpha channel all the same.
type opaque struct{ *image.NRGBA }

func (opaque) Opaque() bool { return false }

// TestDecodePictureRefuses: one clear reason for each file that is no usable image,
// behind the file's name. The large ones are refused by their headers: nothing of their
// size is allocated.
func TestDecodePictureRefuses(t *testing.T) {
	r := image.Rect(0, 0, 5, 3)
	grey, rgb := testfiles.PNG(t, testfiles.Drawn(image.NewGray(r))), testfiles.JPEG(t, testfiles.Drawn(image.NewRGBA(r)))
	idat := bytes.Index(grey, []byte("IDAT"))
	for name, c := range map[string]struct {
		file []byte
		want string
	}{
		"empty":                 {nil, "is empty"},
		"text":                  {[]byte("a text"), "is no image that is read (PNG, JPEG, JPEG 2000, JPEG-LS, TIFF, BMP, WebP, GIF, PBM, PGM, PPM, DICOM, NIfTI or Analyze)"},
		"a HEIC photo":          {[]byte("\x00\x00\x00\x18ftypheic"), "is a HEIC photo, which is not read: convert its folder with ImageMagick's mogrify -format jpg -quality 95 *.[hH][eE][iI][cC], and move the originals away"},
		"cut header":            {grey[:20], "is truncated"},
		"cut PNG":               {grey[:idat+12], "is truncated"},
		"cut JPEG":              {rgb[:len(rgb)-20], "is truncated"},
		"damaged PNG":           {flip(bytes.Clone(grey), len(grey)-idat-6), "cannot be decoded (zlib: invalid checksum)"},
		"animated":              {afterHeader(grey, chunk("acTL", 0, 0, 0, 2, 0, 0, 0, 0)), "is animated; keep one picture of it"},
		"100 megapixels":        {announcing(grey, 10_000, 10_000), "has 10000 x 10000 pixels; at most 64 megapixels are read"},
		"2^31 pixels wide":      {announcing(grey, 1<<31-1, 1<<31-1), "cannot be decoded (png: unsupported feature: dimension overflow): convert it to PNG"},
		"more than it says":     {announcing(testfiles.PNG(t, testfiles.Drawn(image.NewGray(image.Rect(0, 0, 5, 900)))), 5, 3), "cannot be decoded (too much pixel data)"},
		"less than it says":     {announcing(grey, 3000, 3000), "is truncated"},
		"scan after scan":       {slices.Concat(rgb[:len(rgb)-2], bytes.Repeat([]byte{0xff, 0xda, 0, 2}, 300)), "has more than 200 scans"},
		"larger than any image": {slices.Concat(grey, make([]byte, 64<<20)), "has more than 64 MiB"},
	} {
		_, err := codec.Decode(bytes.NewReader(c.file))
		if err == nil || err.Error() != c.want {
			t.Errorf("%s: got %v, want %s", name, err, c.want)
		}
	}
}

// FuzzDecodePicture: whatever the bytes, there is a picture of the announced
// size or an error, it can be shown with some window and background, and what comes
// of that writes and reads again to the same.
func FuzzDecodePicture(f *testing.F) {
	r := image.Rect(0, 0, 5, 3)
	grey := testfiles.PNG(f, testfiles.Drawn(image.NewGray(r)))
	for _, file := range [][]byte{
		grey, testfiles.PNG(f, testfiles.Drawn(image.NewRGBA(r))), testfiles.PNG(f, testfiles.Drawn(image.NewGray16(r))), testfiles.JPEG(f, testfiles.Drawn(image.NewRGBA(r))), testfiles.JPEG(f, testfiles.Drawn(image.NewGray(r))),
		announcing(grey, 9000, 9000), afterHeader(grey, chunk("acTL", 0, 0, 0, 2, 0, 0, 0, 0)), grey[:40],
		withEXIF(testfiles.JPEG(f, testfiles.Drawn(image.NewRGBA(r))), binary.LittleEndian, 6),
	} {
		f.Add(file)
	}
	goldenFiles(f, func(_ string, _ Transform, _ int, _ codec.Image, file []byte) { f.Add(file) })
	twins(f, func(_ string, file, _ []byte) { f.Add(file) })
	f.Fuzz(func(t *testing.T, content []byte) {
		if c, _, err := image.DecodeConfig(bytes.NewReader(content)); err == nil && c.Width*c.Height > 1<<20 && c.Width*c.Height <= 64<<20 {
			t.Skip("slow to decode, and allowed")
		}
		p, err := codec.Decode(bytes.NewReader(content))
		if err != nil {
			return
		}
		if len(p.Pix) != p.C*p.H*p.W*p.Depth() || len(p.Pix) == 0 {
			t.Fatalf("%d bytes of %d x %d x %d x %d", len(p.Pix), p.C, p.H, p.W, p.Depth())
		}
		if q := canonical(p); len(q.Pix) != q.C*q.H*q.W*q.Depth() {
			t.Fatalf("%d bytes of %d x %d x %d x %d are tagged", len(q.Pix), q.C, q.H, q.W, q.Depth())
		}
		if p, err = (Transform{Window: Window{Own: WindowMinMax}, Background: Black}).apply(p); err != nil {
			t.Fatal(err)
		}
		if p.C != 1 && p.C != 3 || len(p.Pix) != p.C*p.H*p.W {
			t.Fatalf("%d bytes of %d x %d x %d", len(p.Pix), p.C, p.H, p.W)
		}
		m := image.NewNRGBA(image.Rect(0, 0, p.W, p.H))
		for i := range p.H * p.W {
			for c := range 3 {
				m.Pix[4*i+c] = p.Pix[(c%p.C)*p.H*p.W+i]
			}
			m.Pix[4*i+3] = 255
		}
		again, err := codec.Decode(bytes.NewReader(testfiles.PNG(t, m)))
		if err != nil || !bytes.Equal(again.Pix, toRGBIfGrey(p).Pix) {
			t.Fatalf("%v: the picture changed", err)
		}
	})
}

func toRGBIfGrey(p codec.Image) codec.Image {
	if p.C == 1 {
		return toRGB(p)
	}
	return p
}
