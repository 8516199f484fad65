package draft

import (
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/forecast"
)

func specFor(t *testing.T, units int, epsilon float64) *config.RunSpec {
	t.Helper()
	d, err := New(t.Context(), twoClasses(t), Options{SkipChecks: "nominal_size", Epsilon: epsilon, Nominal: units})
	must(t, err)
	return d.Spec
}

func divisionOf(t *testing.T, spec *config.RunSpec) map[string]float64 {
	t.Helper()
	r, err := runplan.Resolve(spec)
	must(t, err)
	shares, err := forecast.Division(r)
	must(t, err)
	byName := map[string]float64{}
	for _, s := range shares {
		byName[s.Name] = s.Share
	}
	t.Logf("%d units at ε %g: %s", spec.Nominal(), spec.Privacy.Epsilon, forecast.DivisionText(shares))
	return byName
}

func TestNearlyAllOfTheBudgetReachesTheStatistics(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		units   int
		epsilon float64
	}{{200, 8}, {2400, 1}, {2400, 10}, {16_000, 10}, {25_000, 10}, {85_000, 10}, {100_000, 1}} {
		s := divisionOf(t, specFor(t, c.units, c.epsilon))
		if s["mixture"]+s["guide"] < 0.85 || !(0 < s["finetune"] && s["finetune"] < 0.02) {
			t.Errorf("%+v: %v", c, s)
		}
	}
}

// Shares of μ² fit every ε, are scaled down if they are too large, and leave room for a score that cannot be parallel.
func TestAConfigStillFitsItsBudgetWhenItIsEdited(t *testing.T) {
	t.Parallel()
	for _, edit := range []func(*config.RunSpec){
		func(s *config.RunSpec) { s.Privacy.Epsilon = 30 },
		func(s *config.RunSpec) { s.Guide.Share = 0.9 },
		func(s *config.RunSpec) { s.Score.Parallel, s.Score.Epsilon = false, 0.5 },
	} {
		spec := specFor(t, 5000, 1)
		edit(spec)
		if s := divisionOf(t, spec); !(0 < s["finetune"] && s["finetune"] < 0.02) {
			t.Errorf("the budget is divided as %v", s)
		}
	}
}

func TestTheMixturesShareGrowsSmoothlyWithTheUnits(t *testing.T) {
	t.Parallel()
	for _, encoder := range []string{"", "some"} {
		d := &draft{found: new(dataset.Found)}
		d.found.Classes = make([]string, 4)
		var first, last, most float64
		for units := 100; units < 5_000_000; units += units / 5 {
			d.settings = config.RunSpec{
				Data: config.Data{NominalSize: units}, Privacy: config.Privacy{Epsilon: 8, Delta: 1e-7}, Mixture: new(config.Mixture), Guide: &config.Guide{Encoder: encoder},
			}
			must(t, divideBudget(d.run()))
			share := d.settings.Mixture.Share
			if first == 0 {
				first = share
			} else if share > 1.5*last || last > 1.5*share {
				t.Errorf("at %d units it jumps from %v to %v", units, last, share)
			}
			last, most = share, max(most, share)
		}
		if most < 1.3*first || (most > 2*last) != (encoder != "") {
			t.Errorf("it goes from %v over %v to %v", first, most, last)
		}
	}
}
