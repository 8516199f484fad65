package cluster

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// deaf is a server of the bus that one other does not reach, while all the rest is well.
type deaf struct {
	bus.Managed
	to      string
	away    atomic.Int64
	resumed atomic.Bool
}

func (d *deaf) Heard() map[string]time.Time {
	heard := d.Managed.Heard()
	delete(heard, d.to)
	return heard
}

func (d *deaf) SendAway() {
	d.away.Add(1)
	d.Managed.SendAway()
}

func (d *deaf) Resumed() bool { return d.resumed.Swap(false) }

// threeCoordinators are a cluster whose message buses reach one another.
func threeCoordinators(t *testing.T) (*testSite, map[string]*node) {
	s := newTestSite(t)
	started := make(chan *node, 3)
	nodes := map[string]*node{}
	for _, c := range []string{"c1", "c2", "c3"} {
		s.coordinator(c, func(o *CoordinatorOptions) { o.opened = func(n *node) { started <- n } })
		nodes[c] = <-started
		s.eventually(c+" is there", func() bool {
			return s.status().Leader != "" && nodes[c].bus.server() != nil && nodes[c].bus.checkRoutes() == nil
		})
	}
	return s, nodes
}

// TestALeaderWhoseDiskHangsLetsAnotherLead: its heartbeats need no disk.
func TestALeaderWhoseDiskHangsLetsAnotherLead(t *testing.T) {
	t.Parallel()
	s, nodes := threeCoordinators(t)
	leader := s.leaderStatus().Leader
	s.eventually("another leader", func() bool {
		h := nodes[leader].health
		h.mu.Lock()
		h.probing, h.started = true, time.Now().Add(-2*hungTime) // as if the last probe had not ended
		h.mu.Unlock()
		now := s.status().Leader
		return now != "" && now != leader
	})
}

// TestWorkersLeaveABusThatDoesNotReachTheLeader: the majority of the others does not
// help them. They may stay where another follower is out of reach, until messages were
// lost.
func TestWorkersLeaveABusThatDoesNotReachTheLeader(t *testing.T) {
	testtier.Need(t, "waits out real time-outs")
	t.Parallel()
	s, nodes := threeCoordinators(t)
	first := s.leaderStatus()
	leader := first.Leader
	var followers []string
	for _, c := range []string{"c1", "c2", "c3"} {
		if c != leader {
			followers = append(followers, c)
		}
	}
	// A majority may be the two followers, while a route to the leader is still being dialled.
	s.eventually("both reach the leader", func() bool { return nodes[followers[0]].bus.reachesLeader() && nodes[followers[1]].bus.reachesLeader() })
	replace := func(n *node, to string) *deaf {
		n.bus.mu.Lock()
		defer n.bus.mu.Unlock()
		d := &deaf{Managed: n.bus.current, to: to}
		n.bus.current = d
		return d
	}
	cutOff, well := replace(nodes[followers[0]], leader), replace(nodes[followers[1]], followers[0])
	s.eventually("workers are sent away", func() bool { return cutOff.away.Load() > 1 })
	if n := well.away.Load(); n > 0 && s.status().Term == first.Term { // an election may have left them without one
		t.Errorf("workers that reach the leader were sent away %d times", n)
	}
	s.eventually("workers are sent away whose messages were lost", func() bool {
		well.resumed.Store(true)
		return well.away.Load() > 0 || s.status().Leader == followers[1]
	})
}

func TestALeaderWithSamplersAloneStays(t *testing.T) {
	testtier.Need(t, "waits out real time-outs")
	t.Parallel()
	s, seen := newTestSite(t), []*process(nil)
	for _, name := range []string{"c1", "c2"} {
		p, _ := s.coordinator(name, nil)
		seen = append(seen, p)
	}
	s.eventually("both have joined", func() bool { return len(s.leaderStatus().Bus) == 2 })
	s.register()
	s.sampler("rented")
	s.worker("rented", "")
	s.submitWorkers(jobs.ID{1}, s.images(20), absolute(t, testBase), 2, "workers: {threads: 1, kinds: ["+choice.Current().Kind()+"]}")
	s.eventually("the run waits for a trusted worker", func() bool { return slices.Contains(s.status().Notes, onlySamplersNote) })
	handOvers := func() int { return seen[0].log.count("no worker reaches") + seen[1].log.count("no worker reaches") }
	before := handOvers()
	if time.Sleep(2 * noWorkerTime); handOvers() != before {
		t.Error("the leader has handed over")
	}
}
