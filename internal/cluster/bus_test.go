package cluster

import (
	"testing"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// TestABusThatEndsIsStartedAgain: the message bus of a coordinator ends by itself
// while the coordinator lives and leads. The job goes on: alone, on the bus that is
// started again; among others, under another leader.
func TestABusThatEndsIsStartedAgain(t *testing.T) {
	t.Parallel()
	clusters := map[string]int{"alone": 1}
	if testtier.Full(t) {
		clusters["among others"] = 3
	}
	for name, coordinators := range clusters {
		t.Run(name, func(t *testing.T) {
			s := newTestSite(t)
			nodes := map[string]*node{}
			started := make(chan *node, coordinators)
			for _, c := range []string{"c1", "c2", "c3"}[:coordinators] {
				s.coordinator(c, func(o *CoordinatorOptions) { o.opened = func(n *node) { started <- n } })
				n := <-started
				nodes[n.id.Name] = n
				s.eventually("one leads", func() bool { return s.status().Leader != "" })
			}
			s.eventually("all are voters", func() bool {
				voters := 0
				for _, r := range s.status().Replicas {
					if r.Role == api.Leads || r.Role == api.Follows {
						voters++
					}
				}
				return voters == coordinators
			})
			s.worker("w1", "")
			s.eventually("w1 is ready", func() bool { return s.workerText("w1") == "ready: " })
			j := s.submit(s.images(20), absolute(t, testBase), 60)
			s.eventually("steps are done", func() bool {
				st := s.status()
				return st.Job != nil && st.Job.Stage == "finetune" && st.Job.Done > 0
			})
			leader := nodes[s.leaderStatus().Leader]
			before := leader.bus.server()
			before.Shutdown()
			s.eventually("there is a bus again", func() bool { return leader.bus.server() != before })
			s.complete(j.Job)
			s.eventually("w1 is ready for the next job", func() bool { return s.workerText("w1") == "ready: " })
		})
	}
}
