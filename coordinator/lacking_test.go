package coordinator

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// TestLeadersThatLackFilesWait: two of three replicas have lost what the third holds,
// which is away. They take turns in leading, fail no run, and go on when the third is
// back.
func TestLeadersThatLackFilesWait(t *testing.T) {
	t.Parallel()
	const steps = 12
	c := newCluster(t, seed(9), steps, "c1", "c2", "c3")
	slow := func(name string) error {
		if name == "after commit" {
			time.Sleep(50 * time.Millisecond)
		}
		return nil
	}
	for _, r := range c.replicas {
		c.start(r, slow)
	}
	holder := c.replicas[2]
	c.waitForCommits(holder, 5)
	for _, r := range c.replicas {
		r.kill()
	}
	lost := c.replicas[:2]
	for _, r := range lost {
		if err := os.RemoveAll(filepath.Join(r.dir, "runs")); err != nil {
			t.Fatal(err)
		}
		r.open(false, r.port.Addr())
		c.start(r, slow)
	}
	c.allLead(lost)
	holder.open(false, holder.port.Addr())
	c.start(holder, slow)
	if c.finish() != aloneState(t, seed(9), steps) {
		t.Error("the run ends in another state")
	}
	c.check(0)
}

// allLead waits until each of the replicas has led, and none has given up.
func (c *testCluster) allLead(replicas []*testReplica) {
	c.t.Helper()
	led := map[string]bool{}
	for end := time.Now().Add(clusterPatience); len(led) < len(replicas); time.Sleep(5 * time.Millisecond) {
		for _, r := range replicas {
			select {
			case <-r.ended:
				c.t.Fatalf("%s gave up: %v", r.name, r.err)
			default:
			}
			if _, leads := r.store.Leads(); leads {
				led[r.name] = true
			}
		}
		if time.Now().After(end) {
			c.t.Fatalf("only %v have led", led)
		}
	}
}
