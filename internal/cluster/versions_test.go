package cluster

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/replica/peer"
)

// previousFollower passes for the previous release. It starts no election, however busy the machine is.
func previousFollower(o *CoordinatorOptions) {
	o.reads = peer.LogVersion - 1
	o.Timings = replica.Timings{Heartbeat: time.Hour, Lease: time.Hour}
}

func TestNewJobsWaitUntilAllCoordinatorsAreUpgraded(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	nodes := make(chan *node, 1)
	founder, o := s.coordinator("c1", func(o *CoordinatorOptions) { o.reads, o.opened = peer.LogVersion-1, func(n *node) { nodes <- n } })
	old := <-nodes
	s.eventually("c1 has announced itself, so the cluster is not new", func() bool { return len(old.store.Jobs().Replicas) > 0 })
	founder.stop()
	o.reads = 0
	s.start(serveWith(o))
	first := <-nodes
	second, o := s.coordinator("c2", previousFollower)
	s.eventually("both are there", func() bool { return len(s.status().Replicas) == 2 })

	const refused = "coordinator c2 still runs dploda "
	job := jobs.Submit{Job: jobs.ID{7}, Name: "toy", Kind: jobs.Run, Config: "toy", By: "op", Time: 1}
	s.eventually("a new job is refused", func() bool {
		err := first.controls.Propose(t.Context(), job)
		if err == nil {
			t.Fatal("the job is taken")
		}
		return strings.HasPrefix(err.Error(), refused)
	})
	if _, err := first.store.ProposeJob(job); err != nil { // as if it was queued before the upgrade
		t.Fatal(err)
	}
	notes := func() string { return strings.Join(s.status().Notes, "\n") }
	s.eventually("the queue waits", func() bool { return strings.Contains(notes(), "the next job cannot begin: "+refused) })

	second.stop()
	o.reads = 0
	s.start(serveWith(o))
	s.eventually("the job begins", func() bool { j, _ := first.store.Jobs().Job(job.Job); return j.Begun })

	third, _ := s.coordinator("c3", previousFollower)
	const out = "which is too old for this cluster: upgrade c3"
	s.eventually("c3 hears why it stays out", func() bool { return strings.Contains(third.log.String(), out) })
	s.eventually("the status says it too", func() bool { return strings.Contains(notes(), out) })
	if n := len(s.leaderStatus().Replicas); n != 2 {
		t.Errorf("%d replicas", n)
	}
}

func TestANewClusterHasTheCurrentLogVersion(t *testing.T) {
	t.Parallel()
	n, _ := testNode(t)
	n.self = jobs.Announce{Replica: string(n.store.Node().ID()), Port: "127.0.0.1:4", Bus: "127.0.0.1:5", Routes: "127.0.0.1:6"}
	if err := n.membership.join(t.Context()); err != nil || !n.store.LogIsCurrent() {
		t.Errorf("the log has version %d: %v", n.store.Jobs().LogVersion(), err)
	}
}

// TestACoordinatorThatCannotBeReachedHearsWhere: something takes connections at the address that it
// gives the others, and does not answer, as behind a firewall or a wrong --advertise.
func TestACoordinatorThatCannotBeReachedHearsWhere(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	s.coordinator("c1", nil)
	s.eventually("c1 leads", func() bool { return s.status().Leader == "c1" })
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	c2, _ := s.coordinator("c2", func(o *CoordinatorOptions) {
		o.Advertise = "127.0.0.1"
		for _, address := range []string{silent.Addr().String(), o.Bus, o.Routes} {
			_, port, _ := net.SplitHostPort(address)
			o.AdvertisePorts = append(o.AdvertisePorts, port)
		}
	})
	s.eventually("c2 has an answer", func() bool { return c2.log.count("has not joined yet") > 0 })
	if want := "coordinator c2 does not answer at " + silent.Addr().String(); !strings.Contains(c2.log.String(), want) {
		t.Errorf("it does not say %q:\n%s", want, c2.log.String())
	}
}
