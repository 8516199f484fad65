package draft

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/internal/forecast"
)

func TestSettingsScaleToTheHours(t *testing.T) {
	t.Parallel()
	base, err := pretrained.Load(pretrained.General)
	if err != nil {
		t.Fatal(err)
	}
	before, h := config.RunSpec{Finetune: config.Finetune{Batch: 512, Steps: 100, Copies: 1}, Sample: config.Sample{Images: 30_000}}, &forecast.Hours{Finetune: 0.5, Sample: 0.3, Evaluate: 0.1, Total: 1}
	for _, hours := range []float64{0.15, 0.25, 1, 3, 40, 200} {
		d, err := survey(twoClasses(t), Options{Hours: hours})
		if err != nil {
			t.Fatal(err)
		}
		d.base, d.nominal, d.settings = base, 9000, before
		if err := d.scale(h); (err != nil) != (hours < 0.19) {
			t.Fatalf("%g hours: %v", hours, err)
		} else if err != nil {
			continue
		}
		s, images := d.settings.Finetune, d.settings.Sample.Images
		takes := 0.1 + 0.5*float64(s.Batch*s.Steps*s.Copies)/51_200 + 0.4*float64(images)/30_000
		if takes > 1.001*hours || takes < 0.65*hours || s.Batch > 3000 || images > 60_000 {
			t.Errorf("%g hours: %+v takes %.2f", hours, s, takes)
		}
	}
}

func twoClasses(t *testing.T) string {
	dir := t.TempDir()
	for i := range 4 {
		writePNG(t, filepath.Join(dir, fmt.Sprint(i%2), fmt.Sprintf("%d.png", i)), 32, 32, false, uint8(i))
	}
	return dir
}

// fakeHub has a shipped base stand in for the published one.
type fakeHub struct{ failure error }

func (h fakeHub) Download(name string) (folder, pinned string, err error) {
	if name != pretrained.Published {
		return "", "", fmt.Errorf("there is no %s", name)
	}
	return "builtin:objects", "", h.failure
}

// A year is enough for the published base on any machine.
func TestAmpleHoursNameThePublishedBase(t *testing.T) {
	defer func(before time.Duration) { measureTime = before }(measureTime)
	measureTime = 100 * time.Millisecond
	for want, failure := range map[string]error{"builtin:objects": nil, pretrained.General: errors.New("no network")} {
		d, err := New(t.Context(), twoClasses(t), Options{SkipChecks: "nominal_size", Epsilon: 8, Nominal: 30_000, Hours: 9000, Hub: fakeHub{failure}})
		if err != nil {
			t.Fatal(err)
		}
		said := slices.ContainsFunc(d.Problems, func(p string) bool {
			return strings.Contains(p, pretrained.Published) && strings.Contains(p, "no network") == (failure != nil)
		})
		if d.Spec.Base != want || d.Spec.Finetune.Steps != maxSteps || !said {
			t.Errorf("download error %v: base %s, %d steps, notes %q", failure, d.Spec.Base, d.Spec.Finetune.Steps, d.Problems)
		}
	}
}
