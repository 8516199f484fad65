package runner

import (
	"math"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/run/evaluate/exact"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// The data set is three times as large as declared. The counts' noise is below 3, so they are
// more than 20 off with probability below 1e-5.
func TestTheScoreAgreesWithTheOwnersExactAccuracy(t *testing.T) {
	t.Parallel()
	spec := directSpec(t, "public: true", "skip_checks: [noise]", "{epsilon: 8}", "{epsilon: 20, domain: tiny}", "size: 300", "size: 100", "batch: 180", "batch: 60", "count: 4", "count: 1")
	o := onPrivate(t, barred(t, 300, 1))
	report, err := Run(t.Context(), spec, o, nil)
	must(t, err)
	before := filesUnder(t, o.Out)
	measured, err := exact.Measure(t.Context(), spec, finishedIn(o), nil)
	must(t, err)
	if names := differing(before, filesUnder(t, o.Out)); len(names) > 0 || !strings.Contains(measured.Text(), "ε does not cover them") || !strings.Contains(measured.TestedOn, "held out") {
		t.Errorf("%v changed, and the owner reads\n%s", names, measured.Text())
	}
	if right := measured.Right * float64(measured.Images); math.Abs(report.Score.Right-right) > 20 {
		t.Errorf("%.0f are right, and the score counts %.0f", right, report.Score.Right)
	}
	for k, c := range report.Score.ByClass.Classes {
		if math.Abs(c.Units-float64(measured.Classes[k].Images)) > 20 {
			t.Errorf("class %s has %d held-out images, and the score counts %.0f", c.Name, measured.Classes[k].Images, c.Units)
		}
	}
	spec.Score.HeldOut /= 2
	if _, err := exact.Measure(t.Context(), spec, finishedIn(o), nil); err == nil {
		t.Error("another config is accepted")
	}
}

func TestTheOwnerMeasuresARunWithoutAScore(t *testing.T) {
	testtier.Need(t, "trains three classifiers")
	t.Parallel()
	spec, _ := fromMixture(t, 0)
	spec.Data.Public, spec.Privacy.Domain = false, "tiny"
	resolved, err := runplan.Resolve(spec)
	must(t, err)
	if notes := strings.Join(forecast.Cautions(resolved), "\n"); !strings.Contains(notes, "nothing will be measured") {
		t.Errorf("before the run: %s", notes)
	}
	o := onPrivate(t, barred(t, 900, 2))
	report, err := Run(t.Context(), spec, o, nil)
	must(t, err)
	if !report.Unmeasured() {
		t.Error(report.Summary(o.Out))
	}
	for _, images := range []int{900, 60} {
		measured, err := exact.Measure(t.Context(), spec, finishedIn(o), nil)
		must(t, err)
		if measured.Images != images || measured.BalancedAccuracy < 0.9 {
			t.Error(measured.Text())
		}
		must(t, dataset.WriteIdx(o.Data, dataset.Test, barred(t, 60, 3)))
	}
}
