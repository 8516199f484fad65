package draft

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/vit/vittest"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/model/pretrained"
)

func TestSettingsFollowTheGradients(t *testing.T) {
	t.Parallel()
	base, err := pretrained.Load(pretrained.General)
	if err != nil {
		t.Fatal(err)
	}
	for _, units := range []int{2000, 25_000, 1_000_000} {
		var lastRank, lastTaken int
		for gradients := fewestMeasured; gradients < 5e6; gradients *= 2 {
			s := &config.RunSpec{Data: config.Data{NominalSize: units}, Privacy: config.Privacy{Epsilon: 10, Delta: 1e-7}}
			r := &phase.Run{Spec: s, Base: base, Classes: []string{"a", "b", "c", "d"}}
			if err := recommend(r, false); err != nil {
				t.Fatal(err)
			}
			usual := *s.Guide
			if err := drawLayouts(r, gradients); err != nil {
				t.Fatal(err)
			}
			f := s.Finetune
			taken := f.Batch * f.Steps * f.Copies
			if taken > gradients || taken < gradients*9/10 || taken < lastTaken || f.Batch > units/3 || s.Adapter.Rank < max(lastRank, 1) {
				t.Errorf("%d gradients of %d units: %+v at rank %d", gradients, units, f, s.Adapter.Rank)
			}
			if gives := s.Guide.Share < 0.89*usual.Share; gives && (units == 2000 || gradients < units) || !gives && units == 25_000 && gradients > 2*units {
				t.Errorf("%d gradients of %d units leave the guide a share of %g", gradients, units, s.Guide.Share)
			}
			lastRank, lastTaken = s.Adapter.Rank, taken
		}
	}
}

func TestTheExampleForFourGPUsFollowsTheRule(t *testing.T) {
	t.Parallel()
	example, err := config.LoadRun("../../../../examples/four-gpus.yaml")
	if err != nil {
		t.Fatal(err)
	}
	base, err := pretrained.Load(pretrained.General)
	if err != nil {
		t.Fatal(err)
	}
	base.Traits.Schedule = "linear" // as the published base's
	s := &config.RunSpec{Data: example.Data, Privacy: example.Privacy}
	r := &phase.Run{Spec: s, Base: base, Classes: example.Data.ClassNames}
	if err := errors.Join(recommend(r, false), drawLayouts(r, 5_000_000)); err != nil {
		t.Fatal(err)
	}
	fitRateToSteps(&s.Finetune)
	ruled := func(s *config.RunSpec) string {
		f := s.Finetune
		return fmt.Sprint(s.Mixture.Share, s.Mixture.Noise, s.Guide.Share, s.Adapter.Rank, s.Adapter.Targets,
			f.Batch, f.Steps, f.Copies, f.LearningRate, f.Beta1, f.EMA, f.TimeRange, f.TimePower, s.Sample)
	}
	if ruled(example) != ruled(s) {
		t.Errorf("the example has %s, and the rule gives %s", ruled(example), ruled(s))
	}
}

func TestGradientsGoWithAnEncoder(t *testing.T) {
	t.Parallel()
	o := Options{SkipChecks: "nominal_size", Epsilon: 8, Nominal: 30_000, Gradients: 100_000}
	without, err := New(t.Context(), twoClasses(t), o)
	must(t, err)
	o.Encoder = vittest.Write(t, 1)
	d, err := New(t.Context(), twoClasses(t), o)
	must(t, err)
	if s := d.Spec; s.Mixture.Format != config.Format || s.Mixture.Noise != layoutNoise || s.Finetune.LearningRate > 1.2*without.Spec.Finetune.LearningRate {
		t.Errorf("with an encoder:\n%s\nwithout:\n%s", d.Content, without.Content)
	}
}

func TestGradientsTakeThePublishedBase(t *testing.T) {
	t.Parallel()
	o := Options{SkipChecks: "nominal_size", Epsilon: 8, Nominal: 3000, Gradients: 4 * measuredGradients, Hub: fakeHub{}}
	d, err := New(t.Context(), twoClasses(t), o)
	if err != nil {
		t.Fatal(err)
	}
	if notes := strings.Join(d.Problems.Texts(), "\n"); d.Spec.Base != "builtin:objects" || d.Spec.Sample.Steps != layoutSteps || !strings.Contains(notes, "extrapolate") || !strings.Contains(notes, "no further gain") {
		t.Errorf("base %s, %d steps of sampling, notes %q", d.Spec.Base, d.Spec.Sample.Steps, notes)
	}
	if s := d.Spec.Sample; !s.Autoguidance || !s.Tune || s.SteerAgain || s.Guidance != layoutGuidance || s.RefineNoise != refineNoise || !slices.Equal(d.Spec.Adapter.Targets, layoutTargets) {
		t.Errorf("the config samples by %+v, with adapters on %q", s, d.Spec.Adapter.Targets)
	}
	few, both := o, o
	few.Gradients, both.Hours = fewestMeasured-1, 1
	for _, o := range []Options{few, both} {
		if _, err := New(t.Context(), twoClasses(t), o); err == nil || !strings.Contains(err.Error(), "--gradients") {
			t.Errorf("%d gradients and %g hours: %v", o.Gradients, o.Hours, err)
		}
	}
}
