package sampler

import (
	"context"
	"math"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// speckler finishes each image as a dark and a light half under noise, and notes the noise that reaches Enlarge.
type speckler struct {
	mixer
	squares *float32
}

var halves = slices.Repeat([]float32{-0.5, -0.5, -0.5, -0.5, 0.5, 0.5, 0.5, 0.5}, 3*8)

func (s speckler) Compile(*Generator) (Steering, error) { return s, nil }

func (speckler) Finish(_ context.Context, cohorts []Cohort) error {
	for _, image := range cohorts[0].Images {
		cohorts[0].Random.Normals(image)
		linalg.WeightedSum(image, 0.15, image, 1, halves)
	}
	return nil
}

func (s speckler) Enlarge(_ context.Context, cohorts []Cohort) error {
	for _, image := range cohorts[0].Images {
		linalg.AddScaled(image, -1, halves)
		*s.squares += linalg.Dot(image, image)
	}
	return nil
}

func TestRefinementRemovesSpecksBeforeTheEnlargement(t *testing.T) {
	specks := func(noise float64, steerAgain bool) (squares float32) {
		g := untrained(t, speckler{squares: &squares})
		g.Settings.RefineNoise, g.Settings.SteerAgain = noise, steerAgain
		if _, err := g.Sample(t.Context(), 1); err != nil {
			t.Fatal(err)
		}
		return squares
	}
	steered := specks(0, false)
	if refined := specks(0.4, false); !(refined < 0.75*steered) {
		t.Errorf("the squared error is %v after steering, and %v after refinement", steered, refined)
	}
	if again := specks(0.4, true); again != steered {
		t.Errorf("the squared error is %v where steering comes last, and %v where it is repeated after refinement", steered, again)
	}
}

func TestContrastIgnoresEachChannelsMean(t *testing.T) {
	if got, want := contrast([]float32{0, 1, -1, -1}, 2), math.Sqrt(0.125); math.Abs(got-want) > 1e-6 {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAutoguidanceCompilesTheFrozenBase(t *testing.T) {
	g := untrained(t, mixer{})
	for _, g.Settings.Autoguidance = range []bool{false, true} {
		c, err := g.Compile()
		if err != nil {
			t.Fatal(err)
		}
		if want := g.Settings.Autoguidance; (c.Denoiser.Base != nil) != want || c.Sampler.Autoguidance != want {
			t.Errorf("autoguidance %v does not reach the sampler", want)
		}
	}
}
