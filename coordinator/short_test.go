package coordinator

import (
	"sync/atomic"
	"testing"
	"time"
)

func TestAPhaseEndsShortOnAllReplicas(t *testing.T) {
	t.Parallel()
	c := newMixedCluster(t, seed(5), 2, current, current, current)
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
		if p := r.store.View().Runs[0].Phases[1]; !p.Short() {
			t.Errorf("replica %s ends with %+v", r.name, p)
		}
	}
}
