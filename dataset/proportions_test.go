package dataset

import (
	"bytes"
	"testing"

	"github.com/dploda/dploda/dataset/internal/codec"
)

func TestKeepProportions(t *testing.T) {
	for _, c := range []struct{ from, box, want [2]int }{
		{[2]int{90, 50}, [2]int{18, 32}, [2]int{18, 10}},
		{[2]int{50, 90}, [2]int{32, 32}, [2]int{18, 32}},
		{[2]int{4, 2}, [2]int{8, 8}, [2]int{8, 4}},
		{[2]int{100, 1000}, [2]int{3, 32}, [2]int{3, 32}},
		{[2]int{1000, 1}, [2]int{32, 32}, [2]int{32, 1}},
	} {
		white := codec.Image{C: 1, H: c.from[0], W: c.from[1], Pix: bytes.Repeat([]byte{255}, c.from[0]*c.from[1])}
		got, err := Transform{Resize: c.box, KeepProportions: true}.apply(white)
		want, _ := Transform{Resize: c.want, Pad: c.box}.apply(white)
		if err != nil || !bytes.Equal(got.Pix, want.Pix) {
			t.Errorf("%v in %v is not %v with padding (%v)", c.from, c.box, c.want, err)
		}
	}
}
