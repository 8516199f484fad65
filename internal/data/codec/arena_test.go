package codec

import (
	"bytes"
	"image"
	"testing"
	"testing/fstest"

	"github.com/dploda/dploda/internal/data/testfiles"
)

// An image's pixels must not depend on the file that was decoded before it.
func TestAnArenaKeepsNothingOfAFile(t *testing.T) {
	for _, side := range []int{33, 720} { // the larger one overflows it
		drawn := testfiles.Drawn(image.NewRGBA(image.Rect(0, 0, side, side)))
		files := fstest.MapFS{"png": {Data: testfiles.PNG(t, drawn)}, "jpeg": {Data: testfiles.JPEG(t, drawn)}}
		for name, f := range files {
			want, err := Decode(bytes.NewReader(f.Data))
			if err != nil {
				t.Fatal(err)
			}
			file, err := files.Open(name)
			if err != nil {
				t.Fatal(err)
			}
			a := new(arena)
			same, err := useIn(a, Input{File: file}, func(p Image) (bool, error) { return bytes.Equal(p.Pix, want.Pix), nil })
			if !same || err != nil || a.used <= len(f.Data) {
				t.Errorf("%s of %d: same pixels: %v, in %d bytes of the arena (%v)", name, side, same, a.used, err)
			}
			if a.reset(); *a != (arena{}) {
				t.Errorf("%s of %d has left a trace", name, side)
			}
		}
	}
}
