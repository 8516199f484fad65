package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/cluster/api"
)

// No fleet reports a worker that died with the leader: the next leader only misses it.
func TestAMissedWorkerStaysLostWithoutALeader(t *testing.T) {
	var r, restarted roster
	now, workers := time.Now(), []api.Worker{{Name: "w1"}}
	r.copy(api.Status{Workers: workers}, now)
	now = now.Add(2 * awayTime)
	lost := r.lost(nil, now)
	restarted.decode(r.encode(), now)
	if len(lost) != 1 || !slices.Equal(r.copied(), lost) || !slices.Equal(restarted.copied(), lost) {
		t.Errorf("the leader lists %v; after its term %v; after a restart %v", lost, r.copied(), restarted.copied())
	}
	if lost := r.lost(workers, now); len(lost)+len(r.copied()) > 0 {
		t.Errorf("a worker that came back is lost: %v, %v", lost, r.copied())
	}
}
