package forecast

import (
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/command/audit/specimen"
	"github.com/dploda/dploda/internal/run/runplan"
)

// The note on a cluster says what its time is made of, and nothing of what this
// version lacks: a run does go to several machines, by 'dploda submit'.
func TestForecastOfAClusterIsForOneThatRuns(t *testing.T) {
	spec, err := specimen.Spec()
	if err != nil {
		t.Fatal(err)
	}
	r, err := runplan.Load(spec, spec.Base)
	if err != nil {
		t.Fatal(err)
	}
	f := &Forecast{Nominal: r.Spec.Data.NominalSize, Rates: &Rates{FinetuneThreads: 2}, Alone: &Hours{}, cluster: &Hours{}}
	f.Rates.Busy = 1
	f.note(r, Options{Cluster: &Cluster{Machines: 4, Threads: 16}})
	if last := f.Notes[len(f.Notes)-1]; !strings.HasPrefix(last, "the time on 4x16 ") || !strings.HasSuffix(last, "; one machine samples and evaluates") {
		t.Error(last)
	}
}

func TestTheTableDescribesDPSGDOnlyWhereThatMatters(t *testing.T) {
	for share, want := range map[float64]bool{0.1: true, 0.97: false} {
		spec := smallPlan(t).Spec
		spec.Mixture.Share = share
		f, err := New(t.Context(), spec, Options{Epsilons: []float64{spec.Privacy.Epsilon}, State: t.TempDir()})
		if err != nil {
			t.Fatal(err)
		}
		if text := f.Text(); strings.Contains(text, "momentum") != want || !strings.Contains(text, "memory") {
			t.Errorf("with a mixture's share of %v:\n%s", share, text)
		}
	}
}
