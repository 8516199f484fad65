package dataset

import (
	"bytes"
	"testing"

	"github.com/dploda/dploda/internal/data/codec"
)

func TestKeepProportions(t *testing.T) {
	for _, c := range []struct{ from, box, want [2]int }{
		{[2]int{90, 50}, [2]int{18, 32}, [2]int{18, 10}},
		{[2]int{50, 90}, [2]int{32, 32}, [2]int{18, 32}},
		{[2]int{4, 2}, [2]int{8, 8}, [2]int{8, 4}},
		{[2]int{100, 1000}, [2]int{3, 32}, [2]int{3, 32}},
		{[2]int{1000, 1}, [2]int{32, 32}, [2]int{32, 1}},
	} {
		if h, w := (Transform{Resize: c.box, KeepProportions: true}).Scaled(c.from[0], c.from[1]); [2]int{h, w} != c.want {
			t.Errorf("%v in %v becomes %dx%d, want %v", c.from, c.box, h, w, c.want)
		}
	}
}

func TestMarginsHaveTheEdgesMedian(t *testing.T) {
	line := []uint8{20, 100, 20}
	for _, c := range []struct {
		from, box [2]int
		want      []uint8
	}{
		{[2]int{1, 3}, [2]int{4, 3}, []uint8{20, 20, 20, 20, 100, 20, 20, 20, 20, 20, 20, 20}},
		{[2]int{3, 1}, [2]int{3, 4}, []uint8{20, 20, 20, 20, 20, 100, 20, 20, 20, 20, 20, 20}},
	} {
		got, err := Transform{Resize: c.box, KeepProportions: true}.apply(codec.Image{C: 1, H: c.from[0], W: c.from[1], Pix: line})
		if err != nil || !bytes.Equal(got.Pix, c.want) {
			t.Errorf("%v in %v: %v, want %v (%v)", c.from, c.box, got.Pix, c.want, err)
		}
	}
}

func TestOnlyImagesThatNearlyFitAreStretched(t *testing.T) {
	for from, want := range map[[2]int][2]int{{100, 250}: {16, 32}, {125, 200}: {16, 32}, {100, 251}: {13, 32}, {126, 200}: {16, 25}} {
		if h, w := (Transform{Resize: [2]int{16, 32}, KeepProportions: true, MaxStretch: 25}).Scaled(from[0], from[1]); [2]int{h, w} != want {
			t.Errorf("%v becomes %dx%d, want %v", from, h, w, want)
		}
	}
}
