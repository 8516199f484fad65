package dataset

import (
	"bytes"
	"image"
	"testing"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/testfiles"
)

func TestFillKeepsTheCentre(t *testing.T) {
	line := []uint8{1, 2, 30, 40, 5, 6}
	for _, c := range []struct {
		from, box [2]int
		want      []uint8
	}{
		{[2]int{1, 6}, [2]int{1, 2}, []uint8{30, 40}},
		{[2]int{6, 1}, [2]int{2, 1}, []uint8{30, 40}},
		{[2]int{1, 6}, [2]int{2, 2}, []uint8{30, 30, 30, 30}},
		{[2]int{2, 3}, [2]int{1, 1}, []uint8{12}},
		{[2]int{2, 3}, [2]int{2, 3}, line},
	} {
		got, err := Transform{Resize: c.box, Fill: true}.apply(codec.Image{C: 1, H: c.from[0], W: c.from[1], Pix: line})
		if err != nil || !bytes.Equal(got.Pix, c.want) {
			t.Errorf("%v in %v: %v, want %v (%v)", c.from, c.box, got.Pix, c.want, err)
		}
	}
}

func TestPreviewDimsWhatFillCuts(t *testing.T) {
	wide := &image.Gray{Pix: bytes.Repeat([]uint8{0, 10, 20, 200}, 2), Stride: 4, Rect: image.Rect(0, 0, 4, 2)}
	s := Source{
		Kind: KindFolder, Transform: Transform{Resize: [2]int{4, 4}, KeepProportions: true},
		Folder: tree(t, map[string][]byte{"a/1.png": greyPNG(t, 4, 4, 1), "a/2.png": testfiles.PNG(t, wide)}),
	}
	o, err := s.Open(Train)
	if err != nil {
		t.Fatal(err)
	}
	got, err := o.PreviewFill([]int{1})
	if want := []uint8{255, 255, 255, 255, 64, 10, 20, 114, 64, 10, 20, 114, 255, 255, 255, 255}; err != nil || len(got) != 1 || !bytes.Equal(got[1], want) {
		t.Error(got, err)
	}
}
