package cluster

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/dploda/dploda/internal/cluster/api"
)

// TestACoordinatorThatWasRemovedRefusesClients: while it runs on, and when it is started again on a
// log that does not say it. Who knows others, too, is answered by them.
func TestACoordinatorThatWasRemovedRefusesClients(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	running, o := s.three()
	ask := func(addresses ...string) (api.Status, error) {
		c, err := api.NewClient(api.ClientOptions{Addresses: addresses, HTTP: s.operatorClient()})
		if err != nil {
			t.Fatal(err)
		}
		return c.Status(t.Context())
	}
	refuses := func() bool {
		_, err := ask(o[2].Listen)
		return err != nil && strings.Contains(err.Error(), "coordinator c3 was removed from the cluster, and what it knows is old: ask "+o[0].Listen+","+o[1].Listen)
	}
	remove := func(id string) {
		s.eventually("c3 is removed", func() bool { return s.client.RemoveReplica(t.Context(), id) == nil })
	}
	remove(s.awaitID("c3"))
	s.eventually("c3 refuses clients", refuses)
	s.eventually("a client that also knows c1 is answered", func() bool {
		now, err := ask(o[2].Listen, o[0].Listen)
		return err == nil && now.Leader != ""
	})
	if running[2].log.count("no part of the cluster any more") != 1 {
		t.Error("its log does not say it, or again and again")
	}
	running[2].stop()

	o[2].State = t.TempDir()
	running[2], _ = s.coordinator("c3", func(other *CoordinatorOptions) { *other = o[2] })
	s.eventually("c3 joins anew", func() bool { return running[2].log.count("coordinator ready") > 0 })
	id := s.awaitID("c3")
	running[2].stop()
	remove(id)
	_, _ = s.coordinator("c3", func(other *CoordinatorOptions) { *other = o[2] })
	s.eventually("c3 refuses clients after a restart", refuses)
}

// A coordinator asks to join as soon as its own log drops it, which may be before its removal is complete.
func TestAJoinDuringARemovalDoesNotUndoIt(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	_, o := s.three()
	third := api.NewReplica{ID: s.awaitID("c3"), Name: "c3", Address: o[2].Listen, Bus: o[2].Bus, Routes: o[2].Routes}
	ctx, cancel := context.WithCancel(t.Context())
	var asking sync.WaitGroup
	defer asking.Wait()
	defer cancel()
	var refused atomic.Int32
	for range 4 {
		asking.Go(func() {
			for ctx.Err() == nil {
				if err := s.client.AddReplica(ctx, third); err != nil && strings.Contains(err.Error(), "for good") {
					refused.Add(1)
					return
				}
			}
		})
	}
	s.eventually("c3 is removed", func() bool { return s.client.RemoveReplica(ctx, third.ID) == nil })
	s.eventually("its joins are refused", func() bool { return refused.Load() == 4 })
	if err := s.client.RemoveReplica(ctx, third.ID); err != nil {
		t.Error("a removal cannot be repeated, as after a change of leader: ", err)
	}
	if now := s.leaderStatus().Replicas; slices.ContainsFunc(now, func(r api.Replica) bool { return r.ID == third.ID }) {
		t.Errorf("it is a replica again: %+v", now)
	}
}
