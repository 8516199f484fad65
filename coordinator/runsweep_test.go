package coordinator

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/replica/jobs"
)

// as makes the trial that of another run on the same site.
func (x *trial) as(run byte) *trial {
	x.id.ID, x.fleet = ledger.RunID{run}, newFleet("a", "b")
	return x
}

// kept is the end of a run whose results are in its folder.
func (x *trial) kept() {
	x.t.Helper()
	c, err := x.open()
	if err != nil {
		x.t.Fatal(err)
	}
	c.ResultsKept()
	if err := c.Close(); err != nil {
		x.t.Fatal(err)
	}
}

// dies takes the run to its third step, where its process is killed.
func (x *trial) dies() {
	x.t.Helper()
	commits := 0
	x.arrow = func(name string) error {
		if name == "after commit" {
			commits++
		}
		if commits == 3 {
			return errors.New("killed")
		}
		return nil
	}
	if err := x.process(context.Background()); err == nil {
		x.t.Fatal("the run was to be killed, and ended")
	}
	x.arrow = nil
}

// holding are the first bytes of the runs that have files in a state folder.
func holding(t *testing.T, dir string) (runs []byte) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "runs", "*", "*", "*", "*.dploda"))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		id, err := ledger.ParseRunID(filepath.Base(filepath.Dir(filepath.Dir(filepath.Dir(f)))))
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Contains(runs, id[0]) {
			runs = append(runs, id[0])
		}
	}
	return runs
}

// However many runs a site has had, files stay of those that may still need them and of
// the newest.
func TestFilesGoWithTheirRun(t *testing.T) {
	t.Parallel()
	x := newTrial(t, nil, 4, 3)
	check := func(when string, want ...byte) {
		t.Helper()
		if got := holding(t, x.dir); !slices.Equal(got, want) {
			t.Errorf("%s: files of the runs %v are left, not of %v", when, got, want)
		}
	}
	x.as(1).mustRun()
	x.kept()
	check("the only run", 1)
	x.as(2).mustRun() // and was killed before it wrote its adapter
	killed := x.state()
	x.as(3).dies()
	for run := byte(4); run < 8; run++ {
		x.as(run).mustRun()
		x.kept()
		check("a run later", 2, 3, run)
	}

	x.as(2).mustRun()
	if x.state() != killed {
		t.Error("a complete run comes to another end when it is read again")
	}
	x.kept()
	check("the results of run 2 are kept", 3, 7)
	x.as(3).mustRun()
	x.kept()
	check("run 3 went on after run 7, and its end is in no other's checkpoint", 3, 7)

	x.as(8).dies()
	store, err := OpenStore(x.dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(store.CloseRun(x.id.ID), store.Close()); err != nil {
		t.Fatal(err)
	}
	x.as(9).mustRun()
	checkpoints, _ := filepath.Glob(filepath.Join(CheckpointFolder(x.dir, x.id.ID, "prototypes-0"), "*"))
	whole := map[string][]byte{}
	for _, f := range checkpoints {
		if whole[f], err = os.ReadFile(f); err == nil {
			err = os.Truncate(f, 100)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	x.kept()
	check("the newest run cannot be restored, for its first phase is damaged", 8, 9)
	for f, b := range whole {
		if err := os.WriteFile(f, b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	x.kept()
	check("run 8 was closed, and has no model yet", 8, 9)
	x.as(8).mustRun()
	x.kept()
	check("the model of run 8 is kept", 9)
}

// In a cluster the job tells: one that failed after its private phases goes on from
// their last checkpoint, until it is complete or forgotten.
func TestFilesGoWithTheirJob(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil, 2, "c1")
	r := c.replicas[0]
	propose := func(entries ...jobs.Entry) {
		t.Helper()
		for _, e := range entries {
			if _, err := r.store.ProposeJob(e); err != nil {
				t.Fatal(err)
			}
		}
	}
	x := newTrial(t, nil, 2, 10)
	x.dir, x.change = r.dir, func(o *Options) { o.Store = r.store }
	carryOut := func(run byte, outcome jobs.Outcome) {
		t.Helper()
		id := jobs.ID{run}
		if _, known := r.store.Jobs().Job(id); known {
			propose(jobs.StartJob{Job: id})
		} else {
			propose(jobs.Submit{Job: id, Name: "toy", Kind: jobs.Run, Config: "toy", By: "op", Time: time.Now().Unix()})
		}
		propose(jobs.Begin{Job: id, Run: id})
		x.as(run).mustRun()
		propose(jobs.Finish{Job: id, Outcome: outcome, Text: "over"})
	}
	check := func(when string, want ...byte) {
		t.Helper()
		if err := r.store.SweepRuns(); err != nil {
			t.Fatal(err)
		}
		if got := holding(t, x.dir); !slices.Equal(got, want) {
			t.Errorf("%s: files of the runs %v are left, not of %v", when, got, want)
		}
	}
	propose(jobs.Finish{Job: jobs.ID{1, 2, 3}, Outcome: jobs.Failed, Text: "over"})
	carryOut(2, jobs.Failed)
	carryOut(3, jobs.Failed)
	carryOut(4, jobs.Complete)
	carryOut(5, jobs.Complete)
	check("two failed", 2, 3, 5)
	carryOut(2, jobs.Complete)
	check("one went on", 3, 5)
	for i := range jobs.KeepEnded {
		id := jobs.ID{100, byte(i)}
		propose(jobs.Submit{Job: id, Name: "other", Kind: jobs.Run, Config: "toy", By: "op", Time: time.Now().Unix()}, jobs.StopJob{Job: id})
	}
	check("the other is forgotten", 5)
}
