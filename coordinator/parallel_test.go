package coordinator

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/cluster/peer"
	"github.com/dploda/dploda/internal/network/certs"
)

var knowsParallel = &peer.Introduction{Version: "v0.3.0", Knows: []string{ParallelPhase}}

func parallelTrial(t *testing.T) *trial {
	x := newTrial(t, nil, 4, 3)
	x.id.Phases[1].Parallel = true
	return x
}

func TestAParallelPhaseWaitsForAllCoordinators(t *testing.T) {
	t.Parallel()
	c, x := newMixedCluster(t, nil, 2, knowsParallel, earlier), parallelTrial(t)
	first, second := c.replicas[0], c.replicas[1]
	c.until("an earlier version is in the way", func() bool {
		if _, leads := second.store.Leads(); leads {
			_ = second.store.Node().TransferLeadership(first.store.Node().ID(), time.Second)
		}
		ctx, end := context.WithTimeout(t.Context(), 2*time.Second)
		defer end()
		opened, err := Open(ctx, Options{StateDir: first.dir, Store: first.store, Run: x.id, Fleet: Only(x.fleet), Arithmetic: "toy"})
		if err == nil {
			opened.Close()
			t.Fatal("the run was admitted")
		}
		return strings.Contains(err.Error(), "does not know "+ParallelPhase)
	})
}

func TestACarriedParallelPhaseKeepsEarlierReplicasOut(t *testing.T) {
	t.Parallel()
	x := parallelTrial(t)
	stopAfter(x, "after commit", 2)
	authority, err := certs.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	c := &testCluster{t: t, authority: authority, from: &Origin{State: x.dir}, programs: map[string]*peer.Introduction{"c1": knowsParallel}}
	store := c.add("c1", true).store
	c.until("the log says what it needs", func() bool { return store.Jobs().HasNeed(ParallelPhase) })
}
