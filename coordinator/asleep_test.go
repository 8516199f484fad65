package coordinator

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/testkit/testtier"
)

// A leader stops at an arrow of the protocol, is deposed, and wakes up when
// others have gone on without it, as after SIGSTOP or behind a partition. What it
// still means to do achieves nothing: the run comes to the very bits, a Charge has
// one noised sum at most on all disks together, each state that reaches a worker has
// its own Charge, and those that former leaders have left behind are the only
// cost. With real noise two draws would be two sums and two states.
func TestDeposedLeaderAchievesNothing(t *testing.T) {
	t.Parallel()
	const steps = 12
	arrows, _ := countArrows(t, seed(6), steps)
	points := []string{"before charge", "after charge", "noise added", "noised sum durable", "before commit"}
	full := testtier.Full(t)
	if full {
		points = slices.Compact(slices.Sorted(slices.Values(arrows)))
	}
	want := aloneState(t, seed(6), steps)
	for i, point := range points {
		if strings.Contains(point, "admit") || strings.Contains(point, "register") || strings.Contains(point, "key") || strings.Contains(point, "complete") {
			continue // nobody goes on by itself before these, and there is no later step
		}
		for k, s := range []*uint64{seed(6), nil, seed(6), nil} {
			again := k > 1 // it leads again when it wakes up
			if i%4 != k && !full {
				continue
			}
			t.Run(fmt.Sprintf("%s, test mode %v, elected again %v", point, s != nil, again), func(t *testing.T) {
				c := newCluster(t, s, steps, "c1", "c2", "c3")
				var struck atomic.Bool
				asleep := make(chan struct{})
				for _, r := range c.replicas {
					passed := 0
					c.start(r, func(name string) error {
						if name != point {
							return nil
						}
						if passed++; passed == 2 && struck.CompareAndSwap(false, true) {
							c.sleepDeposed(r, again)
							close(asleep)
						}
						return nil
					})
				}
				select {
				case <-asleep:
				case <-time.After(2 * clusterPatience):
					t.Fatal("no leader came to this arrow twice")
				}
				state := c.finish()
				if s != nil && state != want {
					t.Error("the run ends in another state")
				}
				c.check(0)
				c.checkOneSum()
				c.checkReleases()
				if s != nil {
					c.checkSamples()
				}
			})
		}
	}
}

// sleepDeposed hands r's leadership to another replica and returns when that one
// has committed another step; with again, when r leads once more.
func (c *testCluster) sleepDeposed(r *testReplica, again bool) {
	before := c.commits(r)
	for end := time.Now().Add(clusterPatience); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		for _, other := range c.replicas {
			if _, leads := other.store.Leads(); !leads {
				continue
			}
			if c.commits(other) == before {
				if other == r { // again after a transfer that timed out, or an election that it won by chance
					_ = r.store.Node().TransferLeadership("", clusterPatience)
				}
				continue
			}
			if other == r || !again {
				return
			}
			_ = other.store.Node().TransferLeadership("", clusterPatience) // to one of two
		}
	}
	c.t.Error("nobody goes on in place of a leader that sleeps")
}

func (c *testCluster) commits(r *testReplica) (n int) {
	run, _ := r.store.View().Run(r.x.id.ID)
	for _, p := range run.Phases {
		n += p.Commits
	}
	return n
}

// checkOneSum: on all disks together a Charge has one noised sum.
func (c *testCluster) checkOneSum() {
	c.t.Helper()
	of := map[string]string{}
	for _, r := range c.replicas {
		files, err := filepath.Glob(filepath.Join(r.dir, "runs", "*", "*", "sums", "*.dploda"))
		if err != nil {
			c.t.Fatal(err)
		}
		for _, path := range files {
			label, hash, _ := strings.Cut(filepath.Base(path), ".")
			if before, ok := of[label]; ok && before != hash {
				c.t.Errorf("the charge %s has two noised sums", label)
			}
			of[label] = hash
		}
	}
}

// checkReleases: whoever led, the workers were given one state for each step, and another one only for a charge whose
// sum was lost.
func (c *testCluster) checkReleases() {
	c.t.Helper()
	steps, states, lost := map[string]bool{}, map[string]bool{}, 0
	for _, r := range c.replicas {
		for _, f := range r.fleets {
			for _, rel := range f.releases {
				steps[fmt.Sprint(rel.Phase, rel.Step)], states[fmt.Sprint(rel.Phase, rel.Step, rel.StateHash)] = true, true
			}
		}
		if !r.killed {
			run, _ := r.store.View().Run(r.x.id.ID)
			surplus := 0
			for _, p := range run.Phases {
				surplus += p.Charges - p.Mechanism.Steps
			}
			lost = max(lost, surplus)
		}
	}
	if len(states)-len(steps) > lost {
		c.t.Errorf("%d steps were released with %d states, and %d charges were lost", len(steps), len(states), lost)
	}
}
