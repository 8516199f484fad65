package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/replica/jobs"
)

// openSite is the state folder of a site whose run was begun and is not over.
func openSite(t *testing.T, run ledger.RunID) (dir string) {
	t.Helper()
	dir = t.TempDir()
	site, err := coordinator.OpenStore(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	budget := ledger.Budget{EpsilonMicro: 10e6, DeltaNumerator: 1, DeltaExponent: 5}
	public := ledger.PublicPrefix + run.String()
	phase := plan.Mechanism{Phase: "finetune", QThreshold: 1 << 56, Dim: 3, Delta: 1000, SigmaInt: 1100, ClipNorm: 0.5, Steps: 5, Reserve: 2, Divisor: 4}
	for _, e := range []func(prev ledger.Hash) ledger.Entry{
		func(prev ledger.Hash) ledger.Entry {
			return ledger.Register{Prev: prev, Domain: public, Budget: budget, Order: 25, Unit: ledger.UnitImage, Adjacency: ledger.AddRemove, Public: true}
		},
		func(prev ledger.Hash) ledger.Entry {
			return ledger.Admit{Prev: prev, Run: run, Domain: public, Unit: ledger.UnitImage, Budget: budget, Declared: 1, Phases: []plan.Mechanism{phase}, Costs: []uint64{10}}
		},
	} {
		err = errors.Join(err, site.Propose(e))
	}
	if err := errors.Join(err, coordinator.NewSecret(dir, run), site.Close()); err != nil {
		t.Fatal(err)
	}
	return dir
}

// The secret of a run that one process began is brought to all replicas of the
// cluster that its site became. When the run is closed, also while another job is at
// work, it is destroyed on all of them; where one was away the status says so until
// that one is back and has done it.
func TestAClosedRunsSecretIsDestroyedEverywhere(t *testing.T) {
	t.Parallel()
	s, run := newTestSite(t), ledger.RunID{9}
	from := openSite(t, run)
	states := map[string]string{}
	_, o := s.coordinator("c1", func(o *CoordinatorOptions) { o.FromSite = from })
	states["c1"] = o.State
	s.eventually("c1 leads", func() bool { return s.status().Leader == "c1" })
	_, o = s.coordinator("c2", nil)
	states["c2"] = o.State
	away, o3 := s.coordinator("c3", nil)
	states["c3"] = o3.State
	holders := func() (names string) {
		for _, name := range []string{"c1", "c2", "c3"} {
			if _, err := os.Stat(filepath.Join(states[name], run.String()+".key")); err == nil {
				names += name
			}
		}
		return names
	}
	s.eventually("all have the secret", func() bool { return holders() == "c1c2c3" })
	// Its folder was not carried: nobody knows on which images and units it was begun.
	s.submitAs(jobs.ID(run), s.images(20), absolute(t, testBase), 5)
	s.eventually("it cannot go on", func() bool { return s.job(jobs.ID(run)).State.Ended() })
	if text := s.job(jobs.ID(run)).Text; !strings.Contains(text, "its folder was not carried into it (--from-run)") {
		t.Error(text)
	}
	j := s.submit(s.images(20), absolute(t, testBase), 60) // for which there is no worker
	atWork := func() bool {
		now := s.job(j.Job)
		if now.State.Ended() {
			t.Fatalf("the job is %s: %s", now.State, now.Text)
		}
		return now.State == jobs.Running
	}
	s.eventually("another job is at work", func() bool { return atWork() && s.status().Job != nil })
	away.stop()
	s.eventually("the run is closed", func() bool { return s.client.CloseRun(t.Context(), run.String()) == nil })
	s.eventually("two have destroyed it", func() bool { return holders() == "c3" })
	note := func() string {
		for _, text := range s.status().Notes {
			if strings.Contains(text, "which is over, may still be on c3: it is destroyed there as soon as that coordinator runs") {
				return text
			}
		}
		return ""
	}
	s.eventually("the status names the third", func() bool { return note() != "" })
	if !atWork() {
		t.Error("the other job is not at work any more")
	}
	s.coordinator("c3", func(o *CoordinatorOptions) { *o = o3 })
	s.eventually("the third has destroyed it", func() bool { return holders() == "" })
	s.eventually("nothing is left to say", func() bool { st := s.status(); return st.Leader == st.Replica && st.Leader != "" && note() == "" })
}
