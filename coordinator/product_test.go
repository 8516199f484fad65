package coordinator

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/testkit/testtier"
)

// stepArrows are the arrows of one step, in their order: from the proposal of its
// Plan to its release.
var stepArrows = []string{
	"before plan", "after plan", "generation started", "sum arrived", "before charge", "after charge",
	"noise added", "noised sum durable", "before commit", "after commit", "before release", "after release",
}

// stepFaults are what may happen at an arrow. do is called by the leader's own
// goroutine; with an error the leader's life ends there. mend is called beside it
// once the fault has come, and returns when nothing of it is left that others must
// not wait for.
var stepFaults = []struct {
	name string
	do   func(c *testCluster, leads *testReplica) error
	mend func(c *testCluster, leads *testReplica)
}{
	{"leader killed", func(*testCluster, *testReplica) error { return errTestCrash }, func(_ *testCluster, leads *testReplica) { leads.kill() }},
	{"leader killed and back", func(*testCluster, *testReplica) error { return errTestCrash }, func(c *testCluster, leads *testReplica) {
		leads.kill()
		c.back(leads)
	}},
	{"leader stopped", func(c *testCluster, leads *testReplica) error { c.sleepDeposed(leads, false); return nil }, nil},
	{"leader cut off", func(_ *testCluster, leads *testReplica) error {
		leads.port.Close() // it goes on, and neither says nor hears anything
		return nil
	}, func(c *testCluster, leads *testReplica) {
		c.leaves(leads)
		leads.kill()
		c.back(leads)
	}},
	{"follower killed", func(c *testCluster, leads *testReplica) error { c.other(leads).kill(); return nil }, func(c *testCluster, leads *testReplica) { c.back(c.other(leads)) }},
	{"worker killed", func(_ *testCluster, leads *testReplica) error {
		f := leads.fleets[len(leads.fleets)-1]
		f.lose("a")
		before := f.disturb
		f.disturb = func(f *fakeFleet, n int, gen uint64, shares map[string][]uint32) bool {
			f.disturb = before
			before(f, n, gen, shares)
			f.lose("b") // with its share, so that no sum comes
			f.join("c", 1)
			return true
		}
		return nil
	}, nil},
	{"bus ended", func(_ *testCluster, leads *testReplica) error {
		err := leads.store.Node().TransferLeadership("", clusterPatience)
		f := leads.fleets[len(leads.fleets)-1]
		f.disturb = func(*fakeFleet, int, uint64, map[string][]uint32) bool { return true } // nobody hears of a share
		close(f.events)
		return err
	}, nil},
}

// other is a replica that does not lead.
func (c *testCluster) other(leads *testReplica) *testReplica {
	return c.replicas[(slices.Index(c.replicas, leads)+1)%len(c.replicas)]
}

// back starts a replica that was killed, on its disk and at its address.
func (c *testCluster) back(r *testReplica) {
	r.open(false, r.port.Addr())
	c.start(r, nil)
}

// leaves waits until somebody else leads.
func (c *testCluster) leaves(leads *testReplica) {
	c.t.Helper()
	for end := time.Now().Add(clusterPatience); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		for _, r := range c.replicas {
			if _, now := r.store.Leads(); now && r != leads {
				return
			}
		}
	}
	c.t.Fatal("nobody leads in place of a leader that is cut off")
}

// checkCharged: no step was released that was not charged.
func (c *testCluster) checkCharged() {
	c.t.Helper()
	charges := map[string]int{}
	for _, r := range c.replicas {
		if r.killed {
			continue
		}
		run, _ := r.store.View().Run(r.x.id.ID)
		for _, p := range run.Phases {
			charges[p.Mechanism.Phase] = p.Charges
		}
	}
	for _, r := range c.replicas {
		for _, f := range r.fleets {
			for _, rel := range f.releases {
				if rel.Step > uint64(charges[rel.Phase]) {
					c.t.Errorf("step %d of %s was released with %d charges", rel.Step, rel.Phase, charges[rel.Phase])
				}
			}
		}
	}
}

// TestEveryFaultAtEveryArrow is the product of the faults and the arrows of a
// step: whatever strikes when, the run ends in the undisturbed state on all
// replicas, with one ledger, one noised sum and one released state a Charge, and
// nothing was released that was not charged.
func TestEveryFaultAtEveryArrow(t *testing.T) {
	t.Parallel()
	const steps = 6
	want := aloneState(t, seed(8), steps)
	daily := map[string]string{"follower killed": "noised sum durable", "leader cut off": "after charge", "worker killed": "after plan", "bus ended": "noise added"}
	full := testtier.Full(t)
	for _, f := range stepFaults {
		for _, arrow := range stepArrows {
			if !full && daily[f.name] != arrow {
				continue
			}
			t.Run(f.name+" "+arrow, func(t *testing.T) {
				c := newCluster(t, seed(8), steps, "c1", "c2", "c3")
				struck := make(chan *testReplica, 1)
				var once atomic.Bool
				for _, r := range c.replicas {
					passed := 0
					c.start(r, func(name string) error {
						if name != arrow {
							return nil
						}
						if passed++; passed < 3 || !once.CompareAndSwap(false, true) {
							return nil
						}
						err := f.do(c, r)
						struck <- r
						if err != nil && !errors.Is(err, errTestCrash) {
							t.Error(err)
							return nil
						}
						return err
					})
				}
				select {
				case r := <-struck:
					if f.mend != nil {
						f.mend(c, r)
					}
				case <-time.After(clusterPatience):
					t.Fatal("no leader came to this arrow")
				}
				if c.finish() != want {
					t.Error("the run ends in another state")
				}
				c.check(0)
				c.checkSamples()
				c.checkOneSum()
				c.checkReleases()
				c.checkCharged()
			})
		}
	}
}
