package dataset

import (
	"image"
	"testing"

	"github.com/dploda/dploda/internal/data/testfiles"
)

func TestCopiesAreCountedBetweenUnits(t *testing.T) {
	picture := func(shade uint8) []byte { return testfiles.PNG(t, spot(4, 4, image.Rect(0, 0, 2, 2), shade)) }
	o, err := Source{Kind: KindFolder, Classes: ab, Folder: tree(t, map[string][]byte{
		"a/1.png": picture(9), "a/1_flipped.png": picture(8), "a/2.png": picture(9), "a/3.png": picture(0),
		"b/4.png": picture(9), "b/5.png": picture(0),
	})}.Open(Train)
	if err != nil {
		t.Fatal(err)
	}
	want := Copies{Examples{2, "a/1.png and a/2.png"}, 3, Examples{1, "a/1.png and a/1_flipped.png"}}
	if got := o.Copies(EachImage(6)); got != want {
		t.Errorf("single images: %+v", got)
	}
	want = Copies{Equal: Examples{1, "a/1.png and b/4.png"}, MostUnits: 2}
	if got := o.Copies(Grouped([]uint32{0, 0, 0, 1, 2, 3})); got != want {
		t.Errorf("three in one unit: %+v", got)
	}
}
