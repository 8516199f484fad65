package coordinator

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator/internal/driver"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/noise"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/testkit/ledgertest"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// awayAndBack lets another replica lead for a moment, in which the ledger grows, and
// then r again: what r's loop knows is of a term that is over.
func (c *testCluster) awayAndBack(r *testReplica, name string) {
	c.move(func(now *testReplica) bool { return now != r })
	c.onLeader(func(now *testReplica) error {
		if now == r {
			return nil // it is back already
		}
		return now.store.Propose(func(prev ledger.Hash) ledger.Entry {
			e := ledgertest.PublicDomain(ledger.PublicPrefix+name, ledger.Budget{EpsilonMicro: 1e6, DeltaNumerator: 1, DeltaExponent: 5})
			e.Prev = prev
			return e
		})
	})
	c.move(func(now *testReplica) bool { return now == r })
}

// move hands the leadership on until it is where it should be.
func (c *testCluster) move(arrived func(*testReplica) bool) {
	var to raft.ServerID
	for _, r := range c.replicas {
		if !r.killed && arrived(r) {
			to = r.store.Node().ID()
		}
	}
	c.onLeader(func(now *testReplica) error {
		if arrived(now) {
			return now.store.Barrier()
		}
		return errors.Join(now.store.Node().TransferLeadership(to, clusterPatience), errors.New("it is elsewhere"))
	})
}

// The leadership moves away and comes back to the same process in the middle of
// anything. The leader of the old term spoils nothing: no sample, no noise, no
// state, no log that its own replica refuses at its next start.
func TestLeadershipMovesAwayAndBack(t *testing.T) {
	t.Parallel()
	const steps = 4
	want := aloneState(t, seed(6), steps)
	points := []string{"before plan", "before charge", "after charge", "noise added", "noised sum durable", "before commit"}
	if testtier.Full(t) {
		arrows, _ := countArrows(t, seed(6), steps)
		points = slices.Compact(slices.Sorted(slices.Values(arrows)))
		points = slices.DeleteFunc(points, func(p string) bool { return p == "before key" || p == "before key is destroyed" })
	}
	for _, point := range points {
		t.Run(point, func(t *testing.T) {
			c := newCluster(t, seed(6), steps, "c1", "c2", "c3")
			r := c.replicas[0]
			c.move(func(now *testReplica) bool { return now == r })
			var once sync.Once
			c.start(r, func(name string) error {
				if name == point {
					once.Do(func() { c.awayAndBack(r, "other") })
				}
				return nil
			})
			select {
			case <-r.ended:
			case <-time.After(clusterPatience):
				t.Fatal("the run does not come to its end")
			}
			if r.err != nil {
				t.Fatal(r.err)
			}
			if r.x.state() != want {
				t.Error("the run ends in another state")
			}
			for _, other := range c.replicas[1:] {
				other.kill() // they carried nothing out
			}
			c.check(0)
			c.checkSamples()
			address := r.port.Addr()
			r.kill()
			r.open(false, address) // reads its own log
		})
	}
}

// An entry that was built on an older head is refused and stays in raft's log: a
// replica that starts again must not take its log for an edited one. (One that
// follows what was never the head: TestEditedLedgerIsDetected.)
func TestAnEntryOnAnOlderHeadIsNoDamage(t *testing.T) {
	dir := memoryDir(t)
	var head ledger.Hash
	onSite(t, dir, func(s *Store) error {
		propose := func(name string, prev *ledger.Hash) error {
			return s.Propose(func(now ledger.Hash) ledger.Entry {
				e := ledgertest.PublicDomain(ledger.PublicPrefix+name, ledger.Budget{EpsilonMicro: 1e6, DeltaNumerator: 1, DeltaExponent: 5})
				if e.Prev = now; prev != nil {
					e.Prev = *prev
				}
				return e
			})
		}
		if err := propose("a", nil); err != nil {
			return err
		}
		old := s.View().Head
		if err := propose("b", nil); err != nil {
			return err
		}
		for _, prev := range []*ledger.Hash{{}, &old} {
			if err := propose("c", prev); !errors.Is(err, ledger.ErrStale) {
				t.Errorf("an entry on an older head: %v", err)
			}
		}
		err := propose("d", nil)
		head = s.View().Head
		return err
	})
	onSite(t, dir, func(s *Store) error {
		if s.View().Head != head || len(s.View().Domains) != 3 {
			t.Error("the ledger is another one after a restart")
		}
		return nil
	})
}

// awaiting is a phase without a ledger that awaits the sum of generation 7 of a Plan.
func awaiting(m plan.Mechanism, id ledger.PlanID) *privatePhase {
	s := &privatePhase{mechanism: m, drawn: m, plan: id}
	s.phaseLoop = newPhaseLoop(s, driver.Driver{Name: m.Phase, Dim: m.Dim}, new(Store), nil, newToy())
	s.Awaited = 7
	return s
}

// A sum is of the Plan that it was computed for, also if another leader has put
// another one in its place meanwhile: no other charge pays for it.
func TestASumIsOfItsOwnPlan(t *testing.T) {
	m := mechanism("finetune", 4, 1)
	receipt := ledgertest.TestModeReceipt(t, m)
	s := awaiting(m, ledger.PlanID{1})
	s.Receive(fleet.Sum{Generation: 7, Values: make([]int32, dim+1)})
	if s.sum == nil {
		t.Fatal("the sum was not taken in")
	}
	if _, err := noise.AddNoise(*s.sum, receipt, noise.NewPredictableTestSource(m, 1, 1)); err == nil {
		t.Error("another Plan's charge pays for the sum")
	}
	s = awaiting(m, receipt.PlanID())
	s.Receive(fleet.Sum{Generation: 7, Values: make([]int32, dim+1)})
	if _, err := noise.AddNoise(*s.sum, receipt, noise.NewPredictableTestSource(m, 1, 1)); err != nil {
		t.Error(err)
	}
}

// A replica that cannot follow yet, because files are out of reach, keeps what the
// leader publishes and says so at once: the leader may need it for its majority.
func TestAReplicaThatCannotFollowStillKeeps(t *testing.T) {
	s := awaiting(mechanism("finetune", 4, 1), ledger.PlanID{1})
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- s.waitToFollow(ctx) }()
	for range 3 {
		p := driver.Push{Answer: make(chan []byte, 1)}
		select {
		case s.Pushes <- p:
			if answer := <-p.Answer; answer != nil {
				t.Errorf("it answers %x without a state", answer)
			}
		case err := <-ended:
			t.Fatalf("it waits no more: %v", err)
		}
	}
	cancel()
	if err := <-ended; !errors.Is(err, ErrStopped) {
		t.Error(err)
	}
}

// A follower may have learnt from a sum that never was committed, because another
// leader, who did not find it, planned the step anew. It goes back to what the
// ledger says.
func TestAFollowerGoesBack(t *testing.T) {
	t.Parallel()
	const steps = 6
	c := newCluster(t, seed(7), steps, "c1", "c2", "c3")
	var once sync.Once
	var charges atomic.Int64
	for _, r := range c.replicas {
		c.start(r, func(name string) error {
			if name != "before charge" {
				return nil
			}
			if charges.Add(1) < steps+1 { // the last step: nothing after it would show
				return nil
			}
			once.Do(func() {
				run, _ := r.store.View().Run(r.x.id.ID)
				term, _ := r.store.Leads()
				files, err := openPhaseFiles(r.store.Replicas(), r.x.id.ID, "finetune")
				if err != nil {
					t.Error(err)
					return
				}
				lost := ledger.ChargeID{9}
				from := binary.BigEndian.AppendUint64(nil, run.Open.Plan.Step)
				_, err = files.publishSum(context.Background(), term, lost, []checkpoint.Section{
					{Name: planSection, Data: run.Open.ID[:]}, {Name: chargeSection, Data: lost[:]},
					{Name: fromSection, Data: append(from, run.Open.Plan.State[:]...)}, {Name: noisedSection, Data: bytes.Repeat([]byte{1}, 4*dim)},
				}, func() []byte { return make([]byte, len(ledger.Hash{})) })
				t.Log("the followers have learnt from it, to another state than this one:", err)
				if err := files.sums.Keep(func(r checkpoint.Ref) bool { return r.Label != lost.String() }); err != nil {
					t.Error(err)
				}
			})
			return nil
		})
	}
	if c.finish() != aloneState(t, seed(7), steps) {
		t.Error("the replicas come to another state than one alone")
	}
	c.check(0)
}

// A follower learns from a sum only in the very state that the sum leads on from.
func TestAFollowerLearnsFromItsOwnState(t *testing.T) {
	s := awaiting(mechanism("finetune", 4, 1), ledger.PlanID{1})
	s.State, _ = s.hasher.state(s.learner)
	before := s.State
	values := []int32{1, 2, 3, 4, 5}
	for _, from := range []origin{{0, ledger.Hash{1}}, {1, before}} {
		if answer, err := s.take(noisedSum{charge: ledger.ChargeID{1}, stepSum: stepSum{from, values}}); answer != nil || err != nil || s.State != before || s.Applied != 0 {
			t.Errorf("from step %d: it answers %x, %v", from.step, answer, err)
		}
	}
	s.reported = s.Applied
	n := noisedSum{charge: ledger.ChargeID{1}, stepSum: stepSum{origin{0, before}, values}}
	for range 2 { // the leader may ask again
		if answer, err := s.take(n); err != nil || !bytes.Equal(answer, s.State[:]) || s.State == before || s.Applied != 1 || s.ahead != n.charge {
			t.Errorf("it answers %x, %v", answer, err)
		}
	}
	n.charge = ledger.ChargeID{2} // the same step again, after a redo
	if answer, err := s.take(n); answer != nil || err != nil || s.Applied != 1 {
		t.Errorf("another sum of the step: it answers %x, %v", answer, err)
	}
}

// Of a private file every replica uses the content that was agreed on, whatever
// else lies under its name: with two keys one Plan would have two samples.
func TestAgreedFilesAreThoseAgreedOn(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil, 4, "c1", "c2")
	const path = "agreed.key"
	ctx, cancel := context.WithTimeout(context.Background(), clusterPatience)
	defer cancel()
	never := func() ([]byte, error) { return nil, errors.New("it was made before") }
	made := 0
	var want []byte
	c.onLeader(func(r *testReplica) (err error) {
		want, err = r.store.Agree(ctx, path, func() ([]byte, error) { made++; return []byte{byte(made), 2, 3}, nil })
		return err
	})
	for _, r := range c.replicas {
		for _, there := range []string{"", "stale", "agreed"} {
			local := filepath.Join(r.dir, path)
			switch there {
			case "": // wiped
				os.Remove(local)
			case "stale": // left by a leader whose word did not count
				if err := os.WriteFile(local, []byte("another"), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			got, err := r.store.Agree(ctx, path, never)
			if err != nil || !bytes.Equal(got, want) {
				t.Errorf("%s, %q: %x, %v; %x was agreed on", r.name, there, got, err, want)
			}
			if info, err := os.Stat(local); err != nil || info.Mode().Perm() != 0o600 {
				t.Errorf("%s keeps it as %v, %v", r.name, info, err)
			}
		}
	}
}

// Keys of runs that are over are swept away; those of runs that go on are not,
// whoever else leads: without it an open Plan could have no sample any more.
func TestSweepKeys(t *testing.T) {
	over, open := newTrial(t, nil, 2, 3), ledger.RunID{7}
	over.mustRun()
	dir := over.dir
	other := *newTrial(nil, nil, 2, 3)
	other.t, other.dir, other.id.ID = t, dir, open
	other.fleet = newFleet("a", "b")
	stopAfter(&other, "after commit", 1)
	if err := os.WriteFile(keyPath(dir, over.id.ID), bytes.Repeat([]byte{1}, 32), 0o600); err != nil { // came late
		t.Fatal(err)
	}
	kept, err := os.ReadFile(keyPath(dir, open))
	if err != nil {
		t.Fatal(err)
	}
	onSite(t, dir, func(s *Store) error {
		swept, err := s.SweepKeys()
		if !slices.Equal(swept, []jobs.ID{jobs.ID(over.id.ID)}) {
			t.Errorf("swept are the secrets of %v", swept)
		}
		return err
	})
	if _, err := os.Stat(keyPath(dir, over.id.ID)); err == nil {
		t.Error("the key of a completed run stays")
	}
	if now, err := os.ReadFile(keyPath(dir, open)); err != nil || !bytes.Equal(now, kept) {
		t.Errorf("the key of a run that goes on is gone: %v", err)
	}
}

// The secret of a run whose process was killed at the run's very end does not wait for the same
// command to be given again.
func TestASecretDoesNotOutliveItsRun(t *testing.T) {
	x := newTrial(t, nil, 2, 3)
	stopAfter(x, "before key is destroyed", 1)
	if _, err := os.Stat(keyPath(x.dir, x.id.ID)); err != nil {
		t.Fatal(err)
	}
	onSite(t, x.dir, func(*Store) error { return nil }) // whatever it is opened for
	if _, err := os.Stat(keyPath(x.dir, x.id.ID)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the key of a complete run is still there: %v", err)
	}
}

// A Plan without a charge has one sample, whoever leads: the run's secret is the
// same on all replicas.
func TestOnePlanHasOneSampleWhoeverLeads(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil, 3, "c1", "c2", "c3")
	died := make(chan *testReplica, 1)
	var once sync.Once
	started := 0
	for _, r := range c.replicas {
		c.start(r, func(name string) (err error) {
			if name == "generation started" {
				if started++; started == 3 {
					once.Do(func() { died <- r; err = errTestCrash })
				}
			}
			return err
		})
	}
	(<-died).kill()
	c.finish()
	c.check(0)
	c.checkSamples()
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.seen) < 5 { // more where leaders changed by chance, too
		t.Errorf("%d generations of 4 steps, one of them with two leaders", len(c.seen))
	}
}

// A term's end wipes the sum that its leader holds.
func TestADeposedLeaderKeepsNoSum(t *testing.T) {
	s := awaiting(mechanism("finetune", 4, 1), ledger.PlanID{1})
	values := []int32{1, 2, 3, 4, 5, 1}
	s.Receive(fleet.Sum{Generation: 7, Values: values})
	dir := t.TempDir()
	files, err := openFiles(newAlone(dir), "phase")
	if err != nil || files.reserveSum(4) != nil {
		t.Fatal("no room is reserved", err)
	}
	s.files = files
	s.stepDown()
	if left, _ := filepath.Glob(filepath.Join(dir, "phase", "sums", "*")); len(left) > 0 {
		t.Errorf("the room for a sum is still held: %v", left)
	}
	if s.sum != nil || !slices.Equal(values, make([]int32, dim+1)) {
		t.Error("the sum is still in memory")
	}
}

// A replica that comes to another state than the leader does not count for the
// majority of its noised sum.
func TestADisagreeingReplicaDoesNotCount(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil, 4, "c1", "c2", "c3")
	for _, r := range c.replicas {
		defer r.store.Replicas().Handle("files", func(context.Context, checkpoint.Ref, []checkpoint.Section) ([]byte, error) { return []byte{1}, nil })()
	}
	publish := func(want byte) (err error) {
		c.onLeader(func(r *testReplica) error {
			term, _ := r.store.Leads()
			_, err = r.store.Replicas().Publish(context.Background(), term, "files", "label", []checkpoint.Section{{Name: "a", Data: []byte{want}}}, func() []byte { return []byte{want} })
			return nil
		})
		return err
	}
	if err := publish(2); err == nil {
		t.Error("two replicas of another opinion are a majority")
	}
	if err := publish(1); err != nil {
		t.Error(err)
	}
}
