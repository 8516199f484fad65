package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/cluster/api"
)

// No fleet reports a worker that died with the leader: the next leader only misses it.
func TestAMissedWorkerStaysLostWithoutALeader(t *testing.T) {
	var r, restarted workerHistory
	now, workers := time.Now(), []api.Worker{{Name: "w1"}}
	r.copy(api.Status{Workers: workers}, now)
	now = now.Add(2 * awayTime)
	lost := r.update(nil, now)
	restarted.decode(r.encode(), now)
	if len(lost) != 1 || !slices.Equal(r.lost(), lost) || !slices.Equal(restarted.lost(), lost) {
		t.Errorf("the leader lists %v; after its term %v; after a restart %v", lost, r.lost(), restarted.lost())
	}
	if lost := r.update(workers, now); len(lost)+len(r.lost()) > 0 {
		t.Errorf("a worker that came back is lost: %v, %v", lost, r.lost())
	}
}
