package outline

import (
	"math"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device"
)

func pixelsOf(h, w int, within func(y, x float64) bool) (pixels []int32) {
	for p := range h * w {
		if within(float64(position(p/w, h)), float64(position(p%w, w))) {
			pixels = append(pixels, int32(p))
		}
	}
	return pixels
}

func dice(o Outline, pixels []int32, h, w int) float64 {
	mask, shared := make([]uint8, h*w), 0
	o.Fill(mask, h, w, 1)
	for _, p := range pixels {
		shared += int(mask[p])
	}
	return 2 * float64(shared) / float64(len(pixels)+len(slices.DeleteFunc(mask, func(v uint8) bool { return v == 0 })))
}

func TestOutlinesKeepTheirShapes(t *testing.T) {
	const h, w = 96, 128
	for name, c := range map[string]struct {
		within  func(y, x float64) bool
		ellipse bool
	}{
		"slanted ellipse": {func(y, x float64) bool { return math.Hypot((y+x-0.3)/0.6, (y-x)/0.2) < 1 }, true},
		"dot":             {func(y, x float64) bool { return math.Hypot(y+0.5, x-0.7) < 0.05 }, true},
		"triangle":        {func(y, x float64) bool { return y < 0.6 && math.Abs(x+0.2) < (y+0.7)/3 }, false},
		"kidney":          {func(y, x float64) bool { return math.Hypot(y/0.7, x/0.4) < 1 && math.Hypot(y, x-0.4) > 0.25 }, false},
		"corner":          {func(y, x float64) bool { return math.Hypot(y-1, x-1) < 0.9 }, false},
	} {
		pixels := pixelsOf(h, w, c.within)
		o := OfPixels(pixels, h, w)
		whole := dice(o, pixels, h, w)
		clear(o[radiusAt:])
		if plain := dice(o, pixels, h, w); whole < 0.95 || whole > plain+0.03 == c.ellipse {
			t.Errorf("%s: Dice %.3f, and %.3f as an ellipse", name, whole, plain)
		}
	}
}

func near(a, b []float32, tolerance float64) bool {
	return slices.EqualFunc(a, b, func(x, y float32) bool { return math.Abs(float64(x-y)) <= tolerance })
}

func TestBoxesAndNestingAreInverted(t *testing.T) {
	want := regions.Box{Top: 0.1, Left: 0.6, Bottom: 0.9, Right: 0.65}
	inner, outer := OfBox(want), OfBox(regions.Box{Top: 0, Left: 0.3, Bottom: 1, Right: 0.8})
	if got := inner.Box(); !near([]float32{got.Top, got.Left, got.Bottom, got.Right}, []float32{0.1, 0.6, 0.9, 0.65}, 1e-5) {
		t.Errorf("%v comes back as %v", want, got)
	}
	if got := inner.Within(&outer).Absolute(&outer); !near(got[:], inner[:], 1e-5) {
		t.Errorf("%v comes back as %v", inner, got)
	}
}

func TestPaintingGivesAProfileOnce(t *testing.T) {
	for _, s := range []device.Shape{{C: 1, H: 96, W: 96}, {C: 3, H: 80, W: 128}} {
		o := OfBox(regions.Box{Top: 0.2, Left: 0.3, Bottom: 0.8, Right: 0.7})
		image, wanted := make([]float32, s.Len()), Profile{0: 0.1, lastInside: 0.6, lastInside + 1: -0.2, edgeAt + 1: 0.2}
		if s.C == 3 {
			wanted[chromaAt], wanted[chromaAt+1] = 0.3, -0.1
		}
		for range 2 {
			o.Paint(image, s, wanted, true)
			if got := o.Measure(image, s); !near(got[:], wanted[:], 0.05) {
				t.Errorf("%v: the profile is %v, not %v", s, got, wanted)
			}
		}
		if image[0] != 0 {
			t.Errorf("%v: a far pixel has changed", s)
		}
	}
}
