package coordinator

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/cluster/peer"
)

// TestAPhaseEndsShortOnAllReplicas, and the log keeps out versions that would refuse its Complete.
func TestAPhaseEndsShortOnAllReplicas(t *testing.T) {
	t.Parallel()
	knowing := &peer.Introduction{Version: "v0.3.0", Knows: []string{ShortPhase}}
	c := newMixedCluster(t, seed(5), 2, knowing, knowing, knowing)
	var charges atomic.Int32
	crashed := make(chan *testReplica, len(c.replicas))
	start := func(r *testReplica) {
		c.start(r, func(arrow string) error {
			if arrow != "after charge" || charges.Add(1) <= 2 { // the prototypes' and the first step's
				return nil
			}
			crashed <- r
			return errTestCrash
		})
	}
	for _, r := range c.replicas {
		start(r)
	}
	for deadline := time.After(2 * clusterPatience); ; {
		changed := c.replicas[0].store.Watch()
		if runs := c.replicas[0].store.View().Runs; len(runs) > 0 && runs[0].Complete() {
			break
		}
		select {
		case r := <-crashed:
			<-r.ended
			r.cancel()
			start(r)
		case <-changed:
		case <-deadline:
			t.Fatal("the run does not complete")
		}
	}
	c.finish()
	for _, r := range c.replicas {
		if p := r.store.View().Runs[0].Phases[1]; !p.Short() || !r.store.Jobs().HasNeed(ShortPhase) {
			t.Errorf("replica %s ends with %+v", r.name, p)
		}
	}
}
