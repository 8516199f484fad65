package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/system/clock"
)

const (
	membershipEvery = time.Second
	// noLeaderTime is how long a coordinator hears of no leader before it asks whether it is still a member.
	noLeaderTime = 3 * time.Second
)

// watch finds out whether this coordinator was removed or replaced, which raft does not tell it.
func (m *membership) watch(ctx context.Context) error {
	led := time.Now()
	for clock.Sleep(ctx, membershipEvery) == nil {
		configured := m.raftAddress(m.self.Replica) != ""
		if configured && m.knowsLeader() {
			led = time.Now()
			m.outside.Store(nil)
			continue
		}
		if configured && time.Since(led) < noLeaderTime {
			continue
		}
		members, known := m.membersByLeader(ctx)
		switch {
		case !known:
		case slices.ContainsFunc(members, func(r api.Replica) bool { return r.ID == m.self.Replica }):
			m.outside.Store(nil)
		case m.outside.Load() == nil && m.store.Node().Knows([]string{m.self.Replica}): // else it has not joined yet
			err := m.explainLeftOut(members)
			m.log.Error("this coordinator is no part of the cluster any more, and refuses clients", "cause", err)
			m.outside.Store(&err)
		}
	}
	return nil
}

// membersByLeader asks the others for the cluster's replicas. It reports false if no leader answers.
func (m *membership) membersByLeader(ctx context.Context) (members []api.Replica, known bool) {
	c, err := m.client(slices.Concat(m.otherAddresses(), m.seeds)...)
	if err != nil { // it knows of no other
		return nil, false
	}
	ctx, cancel := context.WithTimeout(ctx, statusRequest)
	defer cancel()
	s, err := c.Status(ctx)
	return s.Replicas, err == nil && s.Leader != "" && s.Leader == s.Replica && s.Cluster == m.id.Cluster
}

func (m *membership) explainLeftOut(members []api.Replica) error {
	how := "was removed from the cluster"
	var addresses []string
	for _, r := range members {
		addresses = append(addresses, r.Address)
		if r.Name == m.id.Name {
			how = "was replaced by another one of its name, at " + r.Address
		}
	}
	return fmt.Errorf("coordinator %s %s, and what it knows is old: ask %s. "+
		"It may be stopped, or started with a new --state to join anew"+replica.InMachineFolder,
		m.id.Name, how, strings.Join(addresses, ","))
}

// checkMember returns an error once the cluster goes on without this coordinator.
func (m *membership) checkMember() error {
	if err := m.outside.Load(); err != nil {
		return *err
	}
	return nil
}

// refuseIfOutside answers 503 while this coordinator is no member, so that clients ask the next one.
func (m *membership) refuseIfOutside(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		err := m.checkMember()
		if err == nil {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusServiceUnavailable)
		_ = json.NewEncoder(w).Encode(map[string]string{"error": err.Error()})
	})
}
