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
