package dataset

import (
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/data/codec"
)

func TestMarginsAreCutBeforeTheWindow(t *testing.T) {
	deep := codec.Image{C: 1, H: 3, W: 4, Levels: codec.PlainLevels, Pix: []uint8{
		255, 255, 255, 255, 255, 255, 255, 255,
		9, 0, 1, 0, 1, 51, 9, 0,
		9, 0, 1, 102, 1, 255, 9, 0,
	}}
	p, err := Transform{CropMargins: [4]float64{10, 0, 25, 1}, Window: Window{Own: WindowMinMax}}.apply(deep)
	if err != nil || p.W != 2 || !slices.Equal(p.Pix, []uint8{0, 51, 102, 255}) {
		t.Error(p, err)
	}
	p, err = Transform{CropMargins: [4]float64{0, 99, 0, 0}}.apply(codec.Image{C: 3, H: 2, W: 1, Pix: []uint8{1, 2, 3, 4, 5, 6}})
	if err != nil || !slices.Equal(p.Pix, []uint8{1, 3, 5}) {
		t.Error(p, err)
	}
}
