package images

import (
	"bytes"
	"image/png"
	"testing"
)

// A strip holds its images side by side; large ones become their averages.
func TestStrip(t *testing.T) {
	large := Image{C: 1, H: 4, W: 5, Pix: bytes.Repeat([]byte{10, 30, 100, 200, 7}, 4)}
	small := Image{C: 3, H: 1, W: 1, Pix: []byte{1, 2, 3}}
	content, err := Strip([]Image{large, small}, 3)
	if err != nil {
		t.Fatal(err)
	}
	p, err := png.Decode(bytes.NewReader(content))
	if err != nil {
		t.Fatal(err)
	}
	if size := p.Bounds().Size(); size.X != 3 || size.Y != 2 {
		t.Fatalf("the strip has %v pixels", size)
	}
	for x, want := range []uint32{20, 150, 1} {
		if r, _, _, _ := p.At(x, 0).RGBA(); r>>8 != want {
			t.Errorf("pixel %d is %d, want %d", x, r>>8, want)
		}
	}
}
