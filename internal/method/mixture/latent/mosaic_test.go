package latent

import (
	"math"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/nn/draws"
)

func TestRectilinearityTellsBarsFromNoise(t *testing.T) {
	for degrees := 0.0; degrees < 180; degrees += 13 {
		if got := rectilinearity(bar(degrees*math.Pi/180, 0.2), barSide); got < 0.95 {
			t.Errorf("a bar at %g° has %.2f", degrees, got)
		}
	}
	const side = 64
	for name, plane := range map[string][]float32{
		"noise": normals(random.Stream(1, 0, draws.Start), side*side), "a flat image": make([]float32, side*side),
	} {
		if got := rectilinearity(plane, side); !(got < minRectilinearity) {
			t.Errorf("%s has %.2f", name, got)
		}
	}
}

// TestAMosaicFindsRectangles of the brightness, and cuts the other colours alike.
func TestAMosaicFindsRectangles(t *testing.T) {
	const side, area = 16, 16 * 16
	want := make([]float32, 2*area)
	rectangle{[2]int{3, 5}, [2]int{9, 14}}.each(func(y, x int) { want[y*side+x], want[area+y*side+x] = 1, -0.5 })
	noisy := slices.Clone(want)
	for i, z := range normals(random.Stream(2, 0, draws.Start), len(want)) {
		noisy[i] += 0.05 * z
	}
	half, whole := slices.Clone(noisy), slices.Clone(noisy)
	blendMosaic(half, side, 0.5)
	blendMosaic(whole, side, 1)
	if before, after := distance(noisy, want), distance(whole, want); after > 0.6*before {
		t.Errorf("the mosaic is %.3f from the rectangle, the noisy planes %.3f", after, before)
	}
	if got, want := distance(half, whole), distance(noisy, whole)/2; math.Abs(got-want) > 1e-4 {
		t.Errorf("half a blend is %.4f from the mosaic, want %.4f", got, want)
	}
}

// TestOnlyStraightImagesGetMosaics, and with them less noise.
func TestOnlyStraightImagesGetMosaics(t *testing.T) {
	t.Parallel()
	m := fitBars(t, anyAngle)
	draw := func() (straightness, spread float64) {
		const n = 20
		for i := range uint64(n) {
			s := m.Sample(0, random.Stream(i, 0, draws.Mixture))
			straightness, spread = straightness+float64(rectilinearity(s.Values, barSide))/n, s.Spread
		}
		return straightness, spread
	}
	straight, less := draw()
	m.mean(0)[m.Frequencies+1] = 0.1 * m.rectilinearityUnit()
	crooked, spread := draw()
	if straight <= crooked || less != mosaicSpread*spread {
		t.Errorf("bars have rectilinearity %.2f and a spread of %.3f; without a mosaic %.2f and %.3f", straight, less, crooked, spread)
	}
}
