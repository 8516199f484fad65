package draft

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

func TestLargeSizesAreDrawnFromThumbnails(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		h, w, size       int
		image, thumbnail []int
		advised          bool // to give a larger size
	}{
		{40, 40, 0, []int{1, 40, 40}, nil, false},
		{100, 100, 0, []int{1, 100, 100}, []int{32, 32}, false},
		{300, 300, 0, []int{1, 128, 128}, []int{32, 32}, true},
		{300, 300, 40, []int{1, 40, 40}, nil, true},
		{150, 300, 64, []int{1, 32, 64}, []int{16, 32}, true},
		{600, 16, 256, []int{1, 256, 8}, []int{32, 8}, false},
	} {
		dir := t.TempDir()
		for i := range 2 {
			writePNG(t, filepath.Join(dir, fmt.Sprint(i), "1.png"), c.h, c.w, false, 0)
		}
		d, spec := draftOf(t, dir, Options{Epsilon: 8, Public: true, Size: c.size})
		notes := strings.Join(d.notes.Texts(), "\n")
		advised := strings.Contains(notes, "give a larger --size")
		if !slices.Equal(spec.Image, c.image) || !slices.Equal(spec.Thumbnail, c.thumbnail) || advised != c.advised || strings.Contains(notes, "latent") {
			t.Errorf("%+v: image %v, thumbnail %v, notes %q", c, spec.Image, spec.Thumbnail, notes)
		}
	}
}

func TestEveryDraftLeavesRoomForFineTuning(t *testing.T) {
	testtier.Need(t, "calibrates several runs")
	t.Parallel()
	for _, c := range []struct {
		epsilon, delta         float64
		nominal, classes, size int
	}{
		{0.01, 0, 1, 1, 8}, {0.1, 0, 15_000, 500, 256}, {20, 0, 15_000, 2, 0}, {1000, 0, 1, 2, 0}, {20, 0.1, 1, 2, 0}, {8, 0, 1, 501, 64},
	} {
		d, err := surveyData(twoClasses(t), Options{Epsilon: c.epsilon, Delta: c.delta, Nominal: c.nominal, Size: c.size})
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
