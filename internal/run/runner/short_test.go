package runner

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/pipeline/results"
)

var errCrashed = errors.New("crashed")

type crashingLearner struct{ coordinator.Learner }

func (crashingLearner) Apply(uint64, []int32) error { return errCrashed }

// runAfterCrashes loses the first noised sum of a phase so many times, as kills just after a Charge
// do, and then lets the run go on.
func runAfterCrashes(t *testing.T, spec *config.RunSpec, o RunOptions, phase string, crashes int) (*results.Report, error) {
	crashing := o
	crashing.intercept = func(m plan.Mechanism, l coordinator.Learner) coordinator.Learner {
		if m.Phase == phase {
			return crashingLearner{l}
		}
		return l
	}
	for range crashes {
		if _, err := Run(t.Context(), spec, crashing, nil); !errors.Is(err, errCrashed) {
			t.Fatalf("the run ends with %v", err)
		}
		sums, err := filepath.Glob(filepath.Join(o.State, "runs", "*", phase, "sums"))
		must(t, err)
		must(t, os.RemoveAll(sums[0]))
	}
	return Run(t.Context(), spec, o, nil)
}

// The base is untrained, so the accuracy is the mixture's alone; an unfinished one gives a third.
// A class has over 100 times the noise's deviation.
func TestAShortMixtureStillTeachesTheClasses(t *testing.T) {
	testtier.Need(t, "a dozen runs")
	t.Parallel()
	for crashes, rounds := range map[int]int{2: 10, 8: 4} {
		spec, o := fromMixture(t, 1)
		spec.Evaluate.Baselines = false
		report, err := runAfterCrashes(t, spec, o, "mixture", crashes)
		must(t, err)
		if *report.ClassifierAccuracy < 0.9 || !slices.Equal(report.EndedShort, []results.ShortPhase{{Phase: "mixture", Steps: rounds, Planned: 11}}) {
			t.Errorf("after %d crashes:\n%s", crashes, report.Summary(o.Out))
		}
	}
}

func TestShortDPSGDAndAScoreWithoutItsRelease(t *testing.T) {
	testtier.Need(t, "ten runs")
	t.Parallel()
	for phase, crashes := range map[string]int{phaseDirect: 5, phaseScore: 2} {
		o := RunOptions{Out: t.TempDir(), State: t.TempDir(), Data: barredFolder(t)}
		report, err := runAfterCrashes(t, directSpec(t, "count: 4", "count: 1", "epsilon: 8", "epsilon: 100"), o, phase, crashes)
		must(t, err)
		if *report.ClassifierAccuracy < 0.9 || len(report.EndedShort) != 1 || report.EndedShort[0].Phase != phase || (report.Score == nil) != (phase == phaseScore) {
			t.Error(report.Summary(o.Out))
		}
	}
}

func TestAUselessPhaseStopsTheRunBeforeItSpendsMore(t *testing.T) {
	testtier.Need(t, "some fifteen runs")
	t.Parallel()
	stops := func(spec *config.RunSpec, o RunOptions, phase string, crashes int) {
		if _, err := runAfterCrashes(t, spec, o, phase, crashes); err == nil || !strings.Contains(err.Error(), "dploda ledger close") {
			t.Errorf("%s: the run ends with %v", phase, err)
		}
		events, err := statedir.ReadLedger(o.State)
		must(t, err)
		view, err := ledger.Verify(events)
		must(t, err)
		if next := view.Runs[0].Phases[1]; next.Charges > 0 {
			t.Errorf("%s was charged after %s", next.Mechanism.Phase, phase)
		}
	}
	spec, o := fromMixture(t, 1)
	stops(spec, o, "mixture", 9)
	stops(directSpec(t, "count: 4", "count: 1", "steps: 10", "steps: 1"), RunOptions{Out: t.TempDir(), State: t.TempDir(), Data: barredFolder(t)}, phaseDirect, 4)
}
