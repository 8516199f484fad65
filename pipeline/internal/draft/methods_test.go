package draft

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/attributes"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/runplan"
)

func TestLargeSizesAreRecommendedAndDrawnFromThumbnails(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		h, w, size       int
		image, thumbnail []int
		advice           string
	}{
		{40, 40, 0, []int{1, 32, 32}, nil, ""},
		{100, 100, 0, []int{1, 32, 32}, nil, "64"},
		{300, 300, 0, []int{1, 32, 32}, nil, "128"},
		{300, 300, 40, []int{1, 40, 40}, nil, "128"},
		{300, 300, 128, []int{1, 128, 128}, []int{32, 32}, ""},
		{150, 300, 64, []int{1, 32, 64}, []int{16, 32}, "128"},
		{512, 16, 256, []int{1, 256, 8}, []int{32, 8}, ""},
	} {
		dir := t.TempDir()
		for i := range 2 {
			writePNG(t, filepath.Join(dir, fmt.Sprint(i), "1.png"), c.h, c.w, false, 0)
		}
		d, spec := draftOf(t, dir, Options{Epsilon: 8, Public: true, Size: c.size})
		notes := strings.Join(d.notes, "\n")
		_, advice, _ := strings.Cut(notes, "give --size ")
		advice, _, _ = strings.Cut(advice, ",")
		if !slices.Equal(spec.Image, c.image) || !slices.Equal(spec.Thumbnail, c.thumbnail) || advice != c.advice || strings.Contains(notes, "latent") {
			t.Errorf("%+v: image %v, thumbnail %v, notes %q", c, spec.Image, spec.Thumbnail, notes)
		}
	}
}

// The shares of mixture and guide add up to more than 1, and rely on how the phases compose.
func TestEveryDraftLeavesRoomForFineTuning(t *testing.T) {
	testtier.Need(t, "calibrates several runs")
	t.Parallel()
	for _, c := range []struct {
		epsilon, delta         float64
		nominal, classes, size int
	}{
		{0.01, 0, 1, 1, 8}, {0.1, 0, 15_000, 500, 256}, {20, 0, 15_000, 2, 0}, {1000, 0, 1, 2, 0}, {20, 0.1, 1, 2, 0}, {8, 0, 1, 501, 64},
	} {
		d, err := survey(twoClasses(t), Options{Epsilon: c.epsilon, Delta: c.delta, Nominal: c.nominal, Size: c.size})
		must(t, err)
		d.found.Classes = nil
		for k := range c.classes {
			d.found.Classes = append(d.found.Classes, fmt.Sprint(k))
		}
		must(t, d.choose())
		must(t, d.fitToNoise(t.Context()))
		spec, err := d.parse()
		must(t, err)
		if _, err := runplan.Resolve(spec); err != nil || (spec.Guide == nil) != (c.classes > 500) {
			t.Errorf("%+v: the guide is %v, and the error %v", c, spec.Guide, err)
		}
	}
}

func TestTargetsNeedEnoughUnitsForTheirNoise(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		epsilon                float64
		units, classes, format int
	}{{10, 2300, 4, 5}, {10, 100, 2, 4}, {1, 2300, 4, 4}, {1, 50_000, 10, 5}, {10, 2300, 40, 4}} {
		s := &config.RunSpec{Data: config.Data{NominalSize: c.units}, Privacy: config.Privacy{Epsilon: c.epsilon, Delta: 1e-5}}
		withGuide(&phase.Run{Spec: s, Classes: make([]string, c.classes)})
		if recommendTargets(s, make([]string, c.classes)); s.Mixture.Format != c.format || s.Guide.Format != c.format {
			t.Errorf("%+v: a mixture of format %d, and a guide of %d", c, s.Mixture.Format, s.Guide.Format)
		}
	}
}

func TestFewClassesShareComponentsWithoutAnEncoder(t *testing.T) {
	for _, c := range []struct{ units, classes, format int }{{2200, 2, 5}, {300, 2, 4}, {20_000, 2, 4}, {2200, 10, 4}} {
		s := &config.RunSpec{Data: config.Data{NominalSize: c.units}, Privacy: config.Privacy{Epsilon: 10, Delta: 1e-5}}
		if withGuide(&phase.Run{Spec: s, Classes: make([]string, c.classes)}); s.Mixture.Format != c.format || s.Guide.Format != c.format {
			t.Errorf("%+v: a mixture of format %d, and a guide of %d", c, s.Mixture.Format, s.Guide.Format)
		}
	}
}

// A larger score, as with several labels, overdraws ε by a little.
func TestSharesShrinkNoMoreThanNeeded(t *testing.T) {
	t.Parallel()
	d, err := survey(twoClasses(t), Options{Epsilon: 10, Nominal: 7200})
	must(t, err)
	must(t, d.choose())
	usual := d.settings.Guide.Share
	d.settings.Score.Epsilon, d.settings.Score.Parallel = 2.5, false
	must(t, d.fitToNoise(t.Context()))
	if share := d.settings.Guide.Share; share >= usual || share < 0.85*usual {
		t.Errorf("the guide's share goes from %v to %v", usual, share)
	}
}

func TestTargetsTakeWhatTheGuideCanSpare(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		units, classes, labels int
		mixture, guide         float64
	}{
		{2300, 4, 0, 0.73, 0.52},
		{4000, 2, 0, 0.75, 0.5},    // the guide's least
		{3000, 10, 0, 0.45, 0.78},  // its classes are small
		{50_000, 4, 0, 0.45, 0.78}, // the mixture has enough
		{2300, 4, 3, 0.45, 0.78},
	} {
		s := &config.RunSpec{Data: config.Data{NominalSize: c.units}, Privacy: config.Privacy{Epsilon: 10, Delta: 1e-5}}
		for i := range c.labels {
			s.Data.Attributes = append(s.Data.Attributes, attributes.Column{Name: fmt.Sprint(i), Kind: attributes.Binary})
		}
		withGuide(&phase.Run{Spec: s, Classes: make([]string, c.classes)})
		if recommendTargets(s, make([]string, c.classes)); s.Mixture.Share != c.mixture || s.Guide.Share != c.guide {
			t.Errorf("%+v: the mixture has %v, and the guide %v", c, s.Mixture.Share, s.Guide.Share)
		}
	}
}
