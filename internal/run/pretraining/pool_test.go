package pretraining

import (
	"bytes"
	"math"
	"slices"
	"testing"
)

func TestPoolIsTheAreaMean(t *testing.T) {
	image := []uint8{
		0, 255, 255, 255,
		0, 255, 255, 255,
		0, 0, 51, 51,
		0, 0, 51, 51,
	}
	got := poolImage(image, 1, 4, 4, 2)
	for i, want := range []float64{0.5, 1, 0, 0.2} {
		if math.Abs(float64(got[i])-want) > 1e-6 {
			t.Errorf("pixel %d is %v, want %v", i, got[i], want)
		}
	}
	// A side that does not divide shares the middle pixels; total ink stays.
	var ink float32
	for _, v := range poolImage(image, 1, 4, 4, 3) {
		ink += v
	}
	if want := float32(6*255+4*51) / 255 / 16 * 9; math.Abs(float64(ink-want)) > 1e-5 {
		t.Errorf("ink %v after pooling to 3x3, want %v", ink, want)
	}
}

func TestPoolKeepsChannelsApart(t *testing.T) {
	red, green := bytes.Repeat([]uint8{255}, 16), bytes.Repeat([]uint8{51}, 16)
	got := poolImage(slices.Concat(red, green, make([]uint8, 16)), 3, 4, 4, 2)
	for i, want := range []float64{1, 1, 1, 1, 0.2, 0.2, 0.2, 0.2, 0, 0, 0, 0} {
		if math.Abs(float64(got[i])-want) > 1e-6 {
			t.Errorf("pixel %d is %v, want %v", i, got[i], want)
		}
	}
}
