package coordinator

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/dp/ledger"
)

func continuing(o *Options) { o.leastContinued = 1 }

// wholeCheckpoints reads the fine-tuning's checkpoints as a restore does, from one disk alone. It returns their
// paths, the oldest first, and how many continue another.
func wholeCheckpoints(t *testing.T, dir string) (paths []string, continued int) {
	t.Helper()
	paths, _ = filepath.Glob(filepath.Join(dir, "runs", "*", "finetune", "checkpoints", "*.dploda"))
	for _, path := range paths {
		stored, _ := checkpoint.ReadFile(path)
		if _, ok := checkpoint.BaseOf(stored); ok {
			continued++
		}
		sections, err := checkpoint.ReadWhole(path)
		if err != nil {
			t.Fatal(err)
		}
		c, err := ParseCheckpoint(sections)
		if err == nil {
			_, err = ledger.Verify(c.Events)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return paths, continued
}

func TestCheckpointsDoNotRepeatTheLedger(t *testing.T) {
	t.Parallel()
	x := newTrial(t, seed(4), 200, 3)
	x.change = continuing
	written, whole := 0, 0
	x.arrow = func(name string) error {
		paths, _ := filepath.Glob(filepath.Join(x.dir, "runs", "*", "finetune", "checkpoints", "*.dploda"))
		if name == "checkpoint durable" && paths != nil {
			stored, _ := checkpoint.ReadFile(paths[len(paths)-1])
			sections, err := checkpoint.ReadWhole(paths[len(paths)-1])
			written, whole = written+sizeOf(stored), whole+sizeOf(sections)
			return err
		}
		return nil
	}
	x.mustRun()
	if paths, _ := wholeCheckpoints(t, x.dir); len(paths) > 2*keptCheckpoints || written == 0 || 3*written > whole {
		t.Errorf("%d checkpoints are kept; all had %d bytes, and would have %d if they were whole", len(paths), written, whole)
	}
}

// A run goes on without any one checkpoint, and with the newest alone.
func TestNoSingleFileSpoilsContinuedCheckpoints(t *testing.T) {
	t.Parallel()
	x := newTrial(t, seed(4), 40, 3)
	x.change = continuing
	stopAfter(x, "after commit", 36)
	paths, continued := wholeCheckpoints(t, x.dir)
	if continued != keptCheckpoints {
		t.Fatalf("%d of %d checkpoints continue another", continued, len(paths))
	}
	want := aloneState(t, seed(4), 40)
	for _, lost := range [][]int{{0}, {1}, {2}, {3}, {0, 1, 2}} {
		y := copyOf(x)
		own, _ := wholeCheckpoints(t, y.dir)
		for _, i := range lost {
			if err := os.Truncate(own[i], 100); err != nil {
				t.Fatal(err)
			}
		}
		y.fleet = survivingFleet(newFleet())
		if y.mustRun(); y.state() != want {
			t.Errorf("without the checkpoints %d the run ends in another state", lost)
		}
	}
}

// Checkpoints stay whole as long as a replica may run the previous release.
func TestReplicasContinueCheckpointsOnACurrentLog(t *testing.T) {
	t.Parallel()
	for _, raised := range []bool{false, true} {
		c := newCluster(t, seed(5), 30, "c1", "c2", "c3")
		c.prepare = func(x *trial) {
			change := x.change
			x.change = func(o *Options) { change(o); continuing(o) }
		}
		if raised {
			c.onLeader(func(r *testReplica) error { return r.store.RequireLogVersion() })
		}
		for _, r := range c.replicas {
			c.start(r, nil)
		}
		c.finish()
		for _, r := range c.replicas {
			r.kill() // so that no file is on its way
			if _, continued := wholeCheckpoints(t, r.dir); continued > 0 != raised {
				t.Errorf("%s has %d continued checkpoints; the log was raised: %v", r.name, continued, raised)
			}
		}
	}
}

// A replica that has missed a base fetches it, so that each disk alone is enough to restore from.
func TestAReplicaFetchesAMissingBase(t *testing.T) {
	t.Parallel()
	x := newTrial(t, seed(4), 40, 3)
	x.change = continuing
	stopAfter(x, "after commit", 36)
	y := copyOf(x)
	paths, _ := wholeCheckpoints(t, y.dir)
	if err := os.Remove(paths[0]); err != nil {
		t.Fatal(err)
	}
	files, err := openPhaseFiles(withPeer{newAlone(y.dir), newAlone(x.dir)}, x.id.ID, "finetune")
	if err == nil {
		err = files.retain(nil, 0, nil)
	}
	if now, _ := wholeCheckpoints(t, y.dir); err != nil || !slices.Equal(now, paths) {
		t.Errorf("the checkpoints are %v, after %v", now, err)
	}
}

// withPeer is a replica that fetches from another state folder.
type withPeer struct {
	*alone
	peer *alone
}

func (r withPeer) Fetch(ctx context.Context, path string, ref checkpoint.Ref) error {
	sections, err := checkpoint.ReadFile(filepath.Join(r.peer.stateDir, path, filepath.Base(new(checkpoint.Store).Path(ref))))
	if err == nil {
		_, err = r.Publish(ctx, 0, path, ref.Label, sections, nil)
	}
	return err
}
