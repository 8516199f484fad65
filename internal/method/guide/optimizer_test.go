package guide

import (
	"math"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/phase/phasetest"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/statistics/textures"
)

func TestTheLastGradientTakesTheStepsThatCoast(t *testing.T) {
	for coast, want := range map[int][]float32{0: {5, 4, 3, 2, 1}, 12: {5, 4, 3, 2, 1}, 3: {5, 4, 3 + 2*0.5 + 1*0.25}} {
		o := optimizer{settings: settings{Coast: coast}, pass: pass{Pass: statistics.Pass{Steps: 5, Momentum: 0.5}}}
		var got []float32
		for step := range o.gradients(o.pass.Pass) {
			got = append(got, o.remaining(step))
		}
		if !slices.Equal(got, want) {
			t.Errorf("with one in %d steps coasting, the rates are as %v, want %v", coast, got, want)
		}
	}
}

func TestCoastingChangesAPassByLessThanAGreyLevel(t *testing.T) {
	const level = 2.0 / 255
	r := textureGuide(t)
	r.Steering.Prepare.Steps = 0
	draw := func(coast int) []float32 {
		random := phasetest.Random(2)
		r.Coast = coast
		return slices.Concat(steeredCohort(t, r, striped, func() []float32 { return textured(spotted, random) })...)
	}
	whole := draw(0)
	change := func(coast int) float32 {
		pixels := draw(coast)
		linalg.AddScaled(pixels, -1, whole)
		return linalg.Norm(pixels) / linalg.Sqrt(float32(len(pixels))) / level
	}
	if usual, long := change(coast), change(1); !(usual > 0.001 && usual < 1 && long > 1) {
		t.Errorf("the pixels change by %v levels, and by %v without any gradient", usual, long)
	}
}

func TestAFileMustLeaveEveryPassAGradient(t *testing.T) {
	s := settings{Image: [3]int{1, 6, 4}, Thumbnail: [2]int{3, 2}, Depth: compactDepth, Classes: 2, Steering: textures.SteeringFor(0)}
	for coast, want := range map[int]bool{-1: false, 0: true, 1: false, 2: false, 3: true, math.MaxInt: true} {
		s.Coast = coast
		if n := s.gradients(statistics.Pass{Steps: 1}); s.valid() != want || want && n != 1 {
			t.Errorf("a coast of %d is valid: %t, and leaves %d gradients of one", coast, s.valid(), n)
		}
	}
}
