package coordinator

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/dploda/dploda/coordinator/internal/driver"
	"github.com/dploda/dploda/internal/replica/jobs"
)

// publicFiles is how many checkpoints and sums a replica holds of a job.
func (r *testReplica) publicFiles(job jobs.ID) int {
	r.t.Helper()
	files, err := filepath.Glob(filepath.Join(r.dir, "jobs", job.String(), "*", "*", "step-*"))
	if err != nil {
		r.t.Fatal(err)
	}
	return len(files)
}

// TestReplicasForgetSumsThatNoCheckpointNeeds: while they follow, and when a part begins: the
// checkpoint at the end of the last one came when they had left it.
func TestReplicasForgetSumsThatNoCheckpointNeeds(t *testing.T) {
	t.Parallel()
	store := newPublicCluster(t, "c1").replicas[0].store
	public, err := OpenPublic(publicOptions(store, newToy(), nil))
	if err != nil {
		t.Fatal(err)
	}
	p := public.phase
	for step := range publicSteps {
		if _, err := p.files.sums.Put(stepLabel(step), publicSum{}.sections()); err != nil {
			t.Fatal(err)
		}
	}
	away := func() error { return nil }
	for newest, hear := range []func() error{
		away, away,
		func() error {
			p.observe, p.Pushes = func(Progress) {}, make(chan driver.Push, 1)
			p.Pushes <- driver.Push{Take: p.takeCheckpoint, Answer: make(chan []byte, 1)}
			return p.follow(t.Context(), nil)
		},
		func() error { return public.Train(t.Context(), 0, func(Progress) {}) },
	} {
		checkpoint := jobs.Checkpoint{Phase: "pretrain", Commits: uint64(newest), Hash: jobs.Hash{1}, Size: 1}
		if _, err := store.ProposeJob(jobs.NameCheckpoint{Job: publicJob, Checkpoint: checkpoint}); err != nil {
			t.Fatal(err)
		}
		if err := hear(); err != nil {
			t.Fatal(err)
		}
		sums, err := p.files.sums.List()
		if err != nil {
			t.Fatal(err)
		}
		if oldest := stepLabel(max(0, newest-1)); sums[0].Label != oldest {
			t.Errorf("with a checkpoint after step %d, the oldest sum is %s and not %s", newest, sums[0].Label, oldest)
		}
	}
}

// Checkpoints and sums stay while the job may go on, and then go on every replica.
// Those of a job that this process has never known stay.
func TestPublicFilesGoWithTheirJob(t *testing.T) {
	t.Parallel()
	c := newPublicCluster(t, "c1", "c2", "c3")
	propose := func(entries ...jobs.Entry) {
		t.Helper()
		for _, e := range entries {
			c.onLeader(func(l *testReplica) error {
				_, err := l.store.ProposeJob(e)
				return err
			})
		}
	}
	trainAll := func() {
		t.Helper()
		for _, r := range c.replicas {
			c.train(r, func(string) error { return nil })
		}
		for _, r := range c.replicas {
			if err := r.end(); err != nil {
				t.Fatal(err)
			}
			r.cancel()
			r.cancel = nil
		}
	}
	check := func(state jobs.State, there bool) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), clusterPatience)
		defer cancel()
		for _, r := range c.replicas {
			if err := r.until(ctx, func() bool { j, _ := r.store.Jobs().Job(publicJob); return j.State == state }); err != nil {
				t.Fatal(err)
			}
			if err := r.store.SweepPublic(); err != nil {
				t.Fatal(err)
			}
			if n := r.publicFiles(publicJob); (n > 0) != there {
				t.Errorf("%s has %d files of a job that is %s", r.name, n, state)
			}
		}
	}
	trainAll()
	unknown, err := openFiles(c.replicas[0].store.replicas, "jobs/"+jobs.ID{77}.String()+"/pretrain")
	if err == nil {
		_, err = unknown.sums.Put(stepLabel(1), publicSum{}.sections())
	}
	if err != nil {
		t.Fatal(err)
	}
	check(jobs.Running, true)
	propose(jobs.StopJob{Job: publicJob}, jobs.Finish{Job: publicJob, Outcome: jobs.Stopped, Text: "stopped"})
	check(jobs.StoppedAt, true)
	propose(jobs.StartJob{Job: publicJob}, jobs.Begin{Job: publicJob}, jobs.Finish{Job: publicJob, Outcome: jobs.Complete, Text: "complete"})
	check(jobs.Completed, false)
	if n := c.replicas[0].publicFiles(jobs.ID{77}); n != 1 {
		t.Errorf("%d files of a job that this replica does not know", n)
	}
}

// A failed job's files go when it is forgotten.
func TestPublicFilesGoWhenTheirJobIsForgotten(t *testing.T) {
	t.Parallel()
	c := newPublicCluster(t, "c1")
	r := c.replicas[0]
	propose := func(entries ...jobs.Entry) {
		t.Helper()
		for _, e := range entries {
			if _, err := r.store.ProposeJob(e); err != nil {
				t.Fatal(err)
			}
		}
	}
	c.train(r, func(string) error { return nil })
	if err := r.end(); err != nil {
		t.Fatal(err)
	}
	r.cancel()
	r.cancel = nil
	propose(jobs.Finish{Job: publicJob, Outcome: jobs.Failed, Text: "failed"})
	sweep := func() {
		t.Helper()
		if err := r.store.SweepPublic(); err != nil {
			t.Fatal(err)
		}
	}
	sweep()
	if r.publicFiles(publicJob) == 0 {
		t.Fatal("a failed job's files are gone")
	}
	for i := range jobs.KeepEnded {
		id := jobs.ID{1, byte(i)}
		propose(jobs.Submit{Job: id, Name: "other", Kind: jobs.Pretrain, Public: true, Config: "toy", By: "op", Time: time.Now().Unix()}, jobs.StopJob{Job: id})
	}
	if _, ok := r.store.Jobs().Job(publicJob); ok {
		t.Fatal("the job is remembered")
	}
	sweep()
	if n := r.publicFiles(publicJob); n != 0 {
		t.Errorf("%d files of a forgotten job", n)
	}
}
