package cluster

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/cluster/jobs"
	"github.com/dploda/dploda/internal/cluster/peer"
	"github.com/dploda/dploda/internal/cluster/replica"
)

// earlyFollower introduces itself as the first release. It starts no election, however busy the
// machine is: as the leader it would act as today's program.
func earlyFollower(o *CoordinatorOptions) {
	o.program, o.Timings = &peer.Introduction{}, replica.Timings{Heartbeat: time.Hour, Lease: time.Hour}
}

// A config with a key that a coordinator of an earlier release does not know is refused as long
// as there is one, with a sentence that names both; afterwards no such coordinator gets in.
func TestJobsWaitForCoordinatorsThatKnowTheirKeys(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	today := &peer.Introduction{Version: "v0.3.0", Knows: []string{"the key finetune.warmup of a run's config"}}
	nodes := make(chan *node, 1)
	s.coordinator("c1", func(o *CoordinatorOptions) {
		o.program, o.opened = today, func(n *node) { nodes <- n }
	})
	first := <-nodes
	second, o := s.coordinator("c2", earlyFollower)
	s.eventually("both are there", func() bool { return len(s.status().Replicas) == 2 })

	job := jobs.Submit{Job: jobs.ID{7}, Name: "warm", Kind: jobs.Run, Config: "name: warm\nfinetune:\n  steps: 3\n  warmup: 2\n", By: "op", Time: 1}
	const refused = "coordinator c2 runs an early version of dploda, which does not know the key finetune.warmup of a run's config: upgrade it first (this one runs dploda v0.3.0)"
	s.eventually("an early version is in the way", func() bool {
		err := first.Propose(t.Context(), job)
		if err == nil {
			t.Fatal("the job is taken")
		}
		return err.Error() == refused
	})
	second.stop()
	o.program = today
	s.start(serveWith(o))
	s.eventually("the job is taken", func() bool { return first.Propose(t.Context(), job) == nil })

	third, _ := s.coordinator("c3", earlyFollower)
	const out = "coordinator c3 runs an early version of dploda, which does not know the key finetune.warmup of a run's config, and the cluster, which runs dploda v0.3.0, uses it: upgrade c3"
	s.eventually("c3 hears why it stays out", func() bool { return strings.Contains(third.log.String(), out) })
	s.eventually("the status says it too", func() bool { return strings.Contains(strings.Join(s.status().Notes, "\n"), out) })
	if n := len(s.leaderStatus().Replicas); n != 2 {
		t.Errorf("%d replicas", n)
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
